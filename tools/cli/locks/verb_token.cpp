// extend and release: the verbs for a bare token.
#include <CLI/CLI.hpp>
#include <nlohmann/json.hpp>

#include <algorithm>
#include <cstddef>
#include <format>
#include <memory>

#include "tools/cli/common/output.h"
#include "tools/cli/verbs.h"

namespace quorumlock::cli {
namespace {

struct TokenFlags {
    std::string resource, token, ttl;
};

/// Reports an error. If an extend or release came too late, the exit code says "not held", not "no
/// quorum".
int report_error(const Context& context, std::string_view verb, const Error& error) {
    const int code = context.fail(verb, error);
    return error.code() == Errc::expired ? static_cast<int>(kNotHeld) : code;
}

int finish(const Context& context, std::string_view verb, const nlohmann::ordered_json& object) {
    if (print_json(object)) return kOk;
    return context.not_written(verb, "done, but stdout cannot be written");
}

/// In a quarantine, the library calls no lock lost, because a running holder may restore its key.
/// An extension by token restores nothing, so neither a retry nor the quarantine's end would help.
Error extend_failure(LockService& service, const std::string& resource, const Error& error) {
    if (error.code() != Errc::no_quorum ||
        !std::ranges::contains(error.nodes(), CauseClass::quarantined, &NodeReport::kind))
        return error;
    const auto seen = service.inspect(resource).get();
    if (!seen) return error;
    const std::size_t all = seen->nodes.size();
    const auto lacking = static_cast<std::size_t>(std::ranges::count_if(
        seen->nodes, [](const NodeInspection& node) { return node.answered && !node.present; }));
    if (all - lacking >= quorum_of(all)) return error;
    return {Errc::lost,
            std::format("{}: the lock is lost: {} of {} nodes no longer hold it",
                        one_line(resource), lacking, all),
            error.nodes()};
}

int run_extend(const Context& context, const TokenFlags& flags) {
    auto settings = context.settings();
    if (!settings) return context.fail("extend", settings.error());
    auto checked = check_resource(flags.resource);
    if (!checked) return context.fail("extend", checked.error());
    auto ttl = parse_ttl(flags.ttl, settings->service);
    if (!ttl) return context.fail("extend", ttl.error());
    auto service = LockService::open(settings->nodes, settings->service);
    if (!service) return context.fail("extend", service.error());
    auto extended = service->extend(flags.resource, flags.token, *ttl).get();
    if (!extended)
        return report_error(context, "extend",
                            extend_failure(*service, flags.resource, extended.error()));

    nlohmann::ordered_json object;
    put_bytes(object, "resource", flags.resource);
    put_bytes(object, "token", flags.token);
    object["extended"] = true;
    object["ttl_ms"] = in_milliseconds(*ttl);
    object["note"] =
        "a quorum holds this token now; this does not prove that the lock was held without a gap";
    return finish(context, "extend", object);
}

int run_release(const Context& context, const TokenFlags& flags) {
    auto checked = check_resource(flags.resource);
    if (!checked) return context.fail("release", checked.error());
    auto service = context.open();
    if (!service) return context.fail("release", service.error());
    auto released = service->release(flags.resource, flags.token).get();
    if (!released) return report_error(context, "release", released.error());

    nlohmann::ordered_json object;
    put_bytes(object, "resource", flags.resource);
    put_bytes(object, "token", flags.token);
    object["released"] = true;
    return finish(context, "release", object);
}

CLI::App* add_verb(CLI::App& app, const char* name, const char* what, TokenFlags& flags) {
    CLI::App* verb = app.add_subcommand(name, what);
    verb->add_option("RESOURCE", flags.resource, "the lock's name")->required();
    verb->add_option("TOKEN", flags.token, "the owner token that `acquire` printed")->required();
    return verb;
}

}  // namespace

void add_extend(CLI::App& app, Context& context) {
    auto flags = std::make_shared<TokenFlags>();
    CLI::App* verb =
        add_verb(app, "extend", "Extend a lock, so that it expires one TTL from now", *flags);
    verb->add_option("--ttl", flags->ttl, "the new TTL, counted from now, 10ms..24h [30s]")
        ->type_name("DURATION");
    verb->footer(
        "Never shortens a TTL. Success proves that a quorum holds the token now, not that the\n"
        "lock was held without a gap.\n"
        "Exit code 1: this token does not hold the lock.");
    set_action(*verb, context, [&context, flags] { return run_extend(context, *flags); });
}

void add_release(CLI::App& app, Context& context) {
    auto flags = std::make_shared<TokenFlags>();
    CLI::App* verb = add_verb(app, "release", "Release a lock", *flags);
    verb->footer("Exit code 1: this token does not hold the lock.");
    set_action(*verb, context, [&context, flags] { return run_release(context, *flags); });
}

}  // namespace quorumlock::cli
