#include <CLI/CLI.hpp>
#include <nlohmann/json.hpp>

#include <algorithm>
#include <chrono>
#include <memory>
#include <thread>

#include "lib/base/error_parts.h"
#include "lib/service/errors.h"
#include "lib/service/handles/service_state.h"
#include "lib/service/settings.h"
#include "tools/cli/common/durations.h"
#include "tools/cli/common/interruptible.h"
#include "tools/cli/common/output.h"
#include "tools/cli/common/quarantine_wait.h"
#include "tools/cli/common/warnings.h"
#include "tools/cli/locks/holders.h"
#include "tools/cli/verbs.h"

namespace quorumlock::cli {
namespace {

struct AcquireFlags {
    std::string resource, ttl;
    std::optional<std::string> wait;
    bool shared = false, only_token = false;
};

nlohmann::ordered_json describe(const Lock& lock) {
    nlohmann::ordered_json object;
    put_bytes(object, "resource", lock.resource());
    object["token"] = lock.token();
    if (lock.fence() != 0) object["fence"] = lock.fence();
    object["validity_ms"] = in_milliseconds(lock.remaining());
    object["nodes"] = lock.nodes();
    return object;
}

/// A contended lock often begins with a bare majority. The service adds the other votes in the
/// background, but nobody does after this process has exited. Servers that are away cost no time.
void await_missing_votes(LockService& service, const Lock& lock) {
    using namespace std::chrono_literals;
    const Instant end = BootClock::now() + std::min<Nanos>(300ms, lock.remaining() / 10);
    while (lock.votes() < lock.node_count() && BootClock::now() < end) {
        const auto nodes = service.nodes().get();
        if (!nodes || lock.votes() >= std::ranges::count(*nodes, true, &NodeInfo::ready)) return;
        std::this_thread::sleep_for(500us);
    }
}

Result<Lock> take_lock(const Context& context, LockService& service, const AcquireFlags& flags,
                       const AcquireOptions& options, SignalSource& signals,
                       std::optional<int>& interrupted_by) {
    std::stop_source stop;
    const auto attempt = [&] {
        return wait_interruptibly(service.acquire(flags.resource, options, stop.get_token()), stop,
                                  signals, interrupted_by);
    };
    if (flags.wait) return attempt();
    return QuarantineWait(context, service, {{flags.resource}, flags.shared}, /*quiet=*/false)
        .outlast(attempt, signals, interrupted_by);
}

int run_acquire(const Context& context, const AcquireFlags& flags) {
    auto settings = context.settings();
    if (!settings) return context.fail("acquire", settings.error());
    auto checked = check_resource(flags.resource);
    if (!checked) return context.fail("acquire", checked.error());
    auto ttl = parse_ttl(flags.ttl, settings->service);
    if (!ttl) return context.fail("acquire", ttl.error());
    auto wait = parse_wait(flags.wait.value_or("0"));
    if (!wait) return context.fail("acquire", wait.error());

    SignalSource signals({SIGINT, SIGTERM, SIGHUP, SIGQUIT});
    if (auto good = signals.check(); !good) return context.fail("acquire", good.error());
    Warnings warnings(context, *settings, false);
    auto service = detail::open_watched(settings->nodes, settings->service, {}, {}, this_script());
    if (!service) return context.fail("acquire", service.error());
    std::optional<int> interrupted_by;
    auto lock = take_lock(context, *service, flags,
                          {.ttl = *ttl,
                           .wait = *wait,
                           .renew = false,
                           .fence = context.fence,
                           .shared = flags.shared},
                          signals, interrupted_by);
    // If the lock was acquired meanwhile, this releases it.
    if (interrupted_by) return exit_code_after(*interrupted_by);
    if (lock || (*wait > Nanos{0} && !context.json)) warnings.show();
    if (!lock) {
        if (lock.error().code() == Errc::contended) {
            if (const auto foreign = foreign_key(*service, flags.resource)) {
                return context.fail("acquire", *foreign);
            }
        }
        const int code = context.fail("acquire", with_wait_advice(lock.error(), *wait));
        // With --conflict-exit-code 0, a script would go on with an empty token.
        return flags.only_token && code == kOk ? kContended : code;
    }
    await_missing_votes(*service, *lock);
    // If this program was stopped for a while, the lock can end before its token is printed.
    const bool printed =
        lock->held() && (flags.only_token ? print_text(std::string(lock->token()) + "\n")
                                          : print_json(describe(*lock)));
    if (!lock->held()) {
        return context.fail("acquire", Error(Errc::expired,
                                             "the lock expired before its token was printed; use a "
                                             "longer --ttl"));
    }
    if (!printed) {
        // Nobody has the token, so the lock would only block others until it expires.
        (void)lock->release().get();
        return context.not_written("acquire", "stdout cannot be written, so the lock was released");
    }
    lock->detach();
    return kOk;
}

}  // namespace

Result<void> check_resource(std::string_view resource, std::string_view option) {
    if (!resource.empty() && resource.size() <= limits::kMaxResourceBytes) return {};
    return Error(Errc::invalid_argument, std::string(option) + ": " +
                                             std::to_string(resource.size()) +
                                             " bytes is out of bounds: 1 to " +
                                             std::to_string(limits::kMaxResourceBytes) + " bytes");
}

Result<Nanos> parse_ttl(const std::string& text, const ServiceOptions& options, bool renewed,
                        Nanos usual) {
    Result<Nanos> ttl = std::min(usual, options.max_ttl);
    if (!text.empty()) ttl = parse_duration("--ttl", text, {limits::kMinTtl, limits::kMaxTtl});
    if (!ttl) return ttl;
    if (*ttl <= options.min_validity) {
        return Error(Errc::invalid_argument,
                     "--min-validity: " + format_duration(options.min_validity) +
                         " is not less than --ttl, which is " + format_duration(*ttl));
    }
    if (auto error = detail::check_unattended(*ttl, options); error && !renewed) {
        return Error(error->code(), "--ttl: " + error->message() + ", such as quorumlock run");
    }
    return ttl;
}

Result<Nanos> parse_wait(const std::string& text) {
    if (text == "forever") return limits::kMaxWait;
    return parse_duration("--wait", text, {Nanos{0}, limits::kMaxWait});
}

Error with_wait_advice(const Error& error, Nanos wait) {
    if (error.code() != Errc::contended || wait > Nanos{0}) return error;
    detail::ErrorParts parts = detail::ErrorParts::of(error);
    parts.wait_advice = "; to wait for it, add --wait 1m";
    return std::move(parts).error();
}

std::optional<Error> foreign_key(LockService& service, const std::string& name) {
    const auto seen = service.inspect(name).get();
    if (!seen) return std::nullopt;
    const auto has_type = [](const NodeInspection& node) {
        return node.kind == CauseClass::wrong_data;
    };
    const std::vector<NodeInspection>& nodes = seen->nodes;
    const auto free = std::count_if(nodes.begin(), nodes.end(), [&](const NodeInspection& node) {
        return !has_type(node) && (!node.present || node.remaining);
    });
    if (static_cast<std::size_t>(free) >= quorum_of(nodes.size())) return std::nullopt;
    const bool typed = std::any_of(nodes.begin(), nodes.end(), has_type);
    return Error(Errc::invalid_argument,
                 name + ": the servers have a key of this name that is not a lock, because it " +
                     (typed ? "is not a string" : "never expires") +
                     "; choose another name, or delete the key if nothing needs it");
}

void add_acquire(CLI::App& app, Context& context) {
    auto flags = std::make_shared<AcquireFlags>();
    CLI::App* verb = app.add_subcommand(
        "acquire", "Take a lock, print it as one JSON object, and leave it held until it expires");
    verb->add_option("RESOURCE", flags->resource, "the lock's name, 1..4096 bytes")->required();
    verb->add_option("--ttl", flags->ttl, "how long the lock is held, 10ms..24h [30s]")
        ->type_name("DURATION");
    verb->add_option_function<std::string>(
            "--wait", [flags](const std::string& text) { flags->wait = text; },
            "how long to wait while another holder has the lock, or forever [only for a "
            "quarantine, up to 2m]")
        ->type_name("DURATION");
    verb->add_flag("--shared", flags->shared,
                   "for a reader: readers share the lock, and a client without it has it alone");
    verb->add_flag("--only-token", flags->only_token,
                   "print only the owner token, for a script: TOKEN=$(quorumlock acquire NAME "
                   "--only-token) || exit");
    verb->footer(
        "Prints {\"resource\", \"token\", \"fence\" if there is one, \"validity_ms\", \"nodes\"}.\n"
        "validity_ms is at most max-ttl: a longer lock is guarded against restarts only that "
        "long.\n"
        "A name or token that is not UTF-8 is printed as base64 in \"resource_base64\".\n"
        "Nothing renews the lock: see `extend`, or `run`, which holds it as long as a command "
        "runs.");
    set_action(*verb, context, [&context, flags] { return run_acquire(context, *flags); });
}

}  // namespace quorumlock::cli
