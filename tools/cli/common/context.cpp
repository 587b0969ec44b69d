#include "tools/cli/common/context.h"

#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <utility>

#include "lib/base/error_parts.h"
#include "lib/base/line_end.h"
#include "lib/base/text.h"
#include "tools/cli/cluster/server.h"
#include "tools/cli/common/config.h"
#include "tools/cli/common/output.h"
#include "tools/cli/common/service_options.h"
#include "tools/cli/servers/refused_key.h"
#include "tools/cli/servers/uris.h"

namespace quorumlock::cli {
namespace {

Error invalid(std::string message) { return Error(Errc::invalid_argument, std::move(message)); }

Result<void> split_nodes(std::string_view shown, std::string_view list,
                         std::vector<std::string>& nodes) {
    const std::vector<std::string> uris = detail::split_uris(list);
    if (uris.empty() || std::find(uris.begin(), uris.end(), "") != uris.end()) {
        return invalid(
            std::string(shown) +
            ": a URI is empty; remove the comma, or set the variable that belongs there");
    }
    nodes.insert(nodes.end(), uris.begin(), uris.end());
    return {};
}

struct Given {
    std::string shown, text;
};
using AllGiven = std::map<const ServiceOption*, Given>;

/// A flag overrides the file.
Result<void> add_all(const std::map<std::string, std::string>& given, const std::string& prefix,
                     AllGiven& all) {
    for (const auto& [name, text] : given) {
        const ServiceOption* option = find_service_option(name);
        if (option == nullptr) return invalid(prefix + name + ": there is no such option");
        all[option] = {prefix + name, without_line_end(text)};
    }
    return {};
}

Result<void> apply_all(const AllGiven& all, ServiceOptions& options) {
    for (const ServiceOption& option : service_options()) {
        const auto given = all.find(&option);
        if (given == all.end()) continue;
        auto applied = option.apply(options, given->second.shown, given->second.text);
        if (!applied) return applied;
    }
    return {};
}

Result<void> choose_nodes(const Context& context, std::vector<std::string> from_file,
                          std::vector<std::string>& nodes) {
    for (const std::string& list : context.node_lists) {
        auto split = split_nodes("--nodes", list, nodes);
        if (!split) return split;
    }
    if (!nodes.empty()) return {};
    const char* environment = std::getenv("QUORUMLOCK_NODES");
    if (environment != nullptr && *environment != '\0') {
        return split_nodes("QUORUMLOCK_NODES", environment, nodes);
    }
    nodes = std::move(from_file);
    if (!nodes.empty()) return {};
    return invalid(
        "no nodes: give --nodes URI,URI,..., set QUORUMLOCK_NODES, or list them in a configuration "
        "file (--config FILE, QUORUMLOCK_CONFIG or /etc/quorumlock.json); to try quorumlock, run: "
        "eval \"$(quorumlock cluster up --export)\"");
}

/// Advice if a holder has no name, or if too few nodes replied and the error names them. Otherwise
/// empty.
std::string_view advice_about(const Error& error) {
    if (error.holder_remaining() && detail::ErrorParts::of(error).holder_unknown) {
        return "to see who, run quorumlock inspect";
    }
    const bool by_nodes =
        error.code() == Errc::no_quorum || error.code() == Errc::rejected_by_server;
    if (!by_nodes || error.nodes().empty()) return {};
    std::string_view advice;
    for (const NodeReport& report : error.nodes()) {
        // A quarantine only takes time, and the report says how long.
        const bool quarantined = report.kind == CauseClass::quarantined;
        const bool open = report.kind == CauseClass::not_needed;
        if (report.vote == NodeVote::granted || quarantined || open) continue;
        if (report.vote == NodeVote::failed && report.node.find(kClusterName) != report.node.npos) {
            return "start the local servers with: quorumlock cluster up";
        }
        advice = has_refused_key(error) ? "see quorumlock doctor --resource NAME"
                                        : "see quorumlock doctor";
    }
    return advice;
}

/// Empty if there is none.
std::string choose_config_file(const Context& context) {
    if (!context.config_file.empty()) return context.config_file;
    if (const char* environment = std::getenv("QUORUMLOCK_CONFIG"))
        return without_line_end(environment);
    const bool exists = ::access(context.default_config_file.c_str(), F_OK) == 0;
    return exists ? context.default_config_file : "";
}

}  // namespace

Result<Settings> Context::settings() const {
    Settings settings;
    settings.service.label = "quorumlock";
    settings.service.on_warning = [](std::string_view) {};  // See Warnings.
    ConfigFile file;
    const std::string path = choose_config_file(*this);
    if (!path.empty()) {
        auto read = read_config(path);
        if (!read) return std::move(read).error();
        file = std::move(*read);
        for (const std::string& warning : file.warnings) notice("warning: " + warning);
    }
    const std::string prefix = shown(path) + ": ";
    AllGiven all;
    auto added = add_all(file.service, prefix, all);
    if (added) added = add_all(service_flags, "--", all);
    if (!added) return std::move(added).error();
    auto applied = apply_all(all, settings.service);
    if (!applied) return std::move(applied).error();
    // The service takes an empty label from the variable.
    const char* label = std::getenv("QUORUMLOCK_LABEL");
    if (label != nullptr && !without_line_end(label).empty() && !service_flags.contains("label")) {
        settings.service.label.clear();
    }
    // An empty one only makes sense to override the file.
    if (service_flags.contains("prefix") && settings.service.prefix.empty() &&
        !file.service.contains("prefix")) {
        notice("warning: --prefix is empty, so clients with a prefix are not kept out");
    }
    auto chosen = choose_nodes(*this, std::move(file.nodes), settings.nodes);
    if (!chosen) return std::move(chosen).error();
    if (auto readable = check_files_of(settings.nodes); !readable) return readable.error();
    for (const std::string& warning : warnings_about(settings.nodes)) notice("warning: " + warning);
    return settings;
}

Result<LockService> Context::open(std::shared_ptr<Observer> observer) const {
    auto chosen = settings();
    if (!chosen) return std::move(chosen).error();
    chosen->service.observer = std::move(observer);
    return LockService::open(std::move(chosen->nodes), std::move(chosen->service));
}

int Context::fail(std::string_view verb, const Error& error, bool nodes_shown) const {
    int code = exit_code_for(error.code());
    if (code == kContended) code = conflict_exit_code;
    const std::string_view advice = advice_about(error);
    Error shown = advice.empty() ? error : with_advice(error, advice);
    if (nodes_shown && !json) shown = Error(shown.code(), shown.message());
    print(error_text(verb, shown, code, json));
    return code;
}

int Context::usage(std::string_view verb, std::string_view message) const {
    return fail(verb, Error(Errc::invalid_argument, std::string(message)));
}

int Context::not_written(std::string_view verb, std::string what) const {
    print(error_text(verb, Error(Errc::closed, std::move(what)), kNotWritten, json));
    return kNotWritten;
}

void Context::notice(std::string_view text) const { print(notice_text(chosen_verb, text, json)); }

void Context::print(const std::string& text) const {
    if (print_error) {
        print_error(text);
    } else {
        std::fputs(text.c_str(), stderr);
    }
}

int exit_code_for(Errc code) noexcept {
    switch (code) {
        case Errc::contended:
            return kContended;
        case Errc::no_quorum:
        case Errc::timed_out:
        case Errc::expired:
        case Errc::rejected_by_server:
            return kNoQuorum;
        case Errc::not_held:
        case Errc::lost:
            return kNotHeld;
        case Errc::invalid_argument:
        case Errc::unsupported:
        case Errc::duplicate_node:
            return kUsage;
        case Errc::cancelled:
        case Errc::closed:
        case Errc::would_deadlock:
            break;
    }
    return kInternal;
}

}  // namespace quorumlock::cli
