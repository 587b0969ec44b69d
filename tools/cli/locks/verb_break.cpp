// break: takes a lock away from a holder that does not release it.
#include <unistd.h>
#include <CLI/CLI.hpp>
#include <nlohmann/json.hpp>

#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <iostream>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include <quorumlock/telemetry/otlp.h>
#include <quorumlock/token.h>

#include "lib/base/shell_word.h"
#include "lib/base/text.h"
#include "lib/base/token_family.h"
#include "lib/service/slot_name.h"
#include "tools/cli/common/durations.h"
#include "tools/cli/common/output.h"
#include "tools/cli/locks/lock_details.h"
#include "tools/cli/verbs.h"

namespace quorumlock::cli {
namespace {

using nlohmann::ordered_json;

/// A holder that extends may put its key back on a few servers while others delete it.
constexpr int kTries = 3;

struct BreakFlags {
    std::string resource, token;
    std::string by;  ///< Empty: operator_name().
    bool yes = false;
};

/// "user@host". After sudo, the original user.
std::string operator_name() {
    const auto variable = [](const char* name) {
        const char* const value = std::getenv(name);
        return std::string(value != nullptr ? value : "");
    };
    std::string user = variable("SUDO_USER");
    if (user.empty()) user = variable("USER");
    if (user.empty()) user = "uid " + std::to_string(getuid());
    char host[65] = "";
    (void)gethostname(host, sizeof host - 1);
    return (user + "@" + host).substr(0, 256);
}

/// Sends spans to the receiver in OpenTelemetry's environment variables, as services do. Null if
/// there is none.
std::shared_ptr<Observer> exporter(const Context& context) {
    const auto value = [](const char* name) {
        const char* const text = std::getenv(name);
        return std::string_view(text != nullptr ? text : "");
    };
    if (value("OTEL_EXPORTER_OTLP_ENDPOINT").empty() &&
        value("OTEL_EXPORTER_OTLP_TRACES_ENDPOINT").empty()) {
        return nullptr;
    }
    OtlpOptions options;
    if (value("OTEL_SERVICE_NAME").empty() &&
        value("OTEL_RESOURCE_ATTRIBUTES").find("service.name=") == std::string_view::npos) {
        options.service_name = "quorumlock";
    }
    options.metrics = false;  // The metrics of a single call are of no use.
    options.log = [&context](std::string_view line) {
        context.notice("telemetry: " + std::string(line));
    };
    auto opened = OtlpExporter::open(std::move(options));
    if (opened) return *std::move(opened);
    context.notice("telemetry: " + opened.error().message());
    return nullptr;
}

/// The lock to delete, as it was inspected.
struct Target {
    std::string token;
    int votes = 0;
    std::size_t nodes = 0;
    std::optional<Nanos> remaining;  ///< Of the key that expires last; nullopt: one never expires.
    std::vector<LockHolder> holders{};  ///< Empty if they could not be read.
};

/// Stands for kReaders in messages and in --token.
constexpr const char* kAllReaders = "readers";

std::string shortened(const std::string& token) {
    if (token == kReaders.view()) return kAllReaders;
    return one_line(token.size() > 8 ? token.substr(0, 8) + "..." : token);
}

std::string votes_text(const Target& target) {
    return std::to_string(target.votes) + " of " + std::to_string(target.nodes) + " nodes";
}

std::string remaining_text(const Target& target) {
    if (!target.remaining) return "without a TTL";
    return "for " + rough_duration(*target.remaining) + " more";
}

bool is_kept(const LockHolder& holder) { return holder.kind == detail::HolderKind::kept; }

std::string evicted_name(const LockHolder& holder) {
    const std::string who = holder.who.empty() ? "a program without a label" : holder.who;
    if (holder.kind == detail::HolderKind::leader) return "the leader " + who;
    return is_kept(holder) ? who + ", which has finished and keeps it on purpose" : who;
}

/// Those who lose the lock.
std::string evicted_text(const Target& target) {
    constexpr std::size_t kMaxNamed = 10;
    const std::vector<LockHolder>& all = target.holders;
    if (target.token != kReaders.view()) {
        const LockHolder holder = all.size() == 1 ? all.front() : LockHolder{};
        std::string text = Token::parse(target.token)->shared() ? "one reader: " : "";
        text += evicted_name(holder);
        return holder.who.empty() ? text + " (token " + shortened(target.token) + ")" : text;
    }
    if (all.empty()) return "all its readers";
    std::string text = all.size() == 1 ? "one reader" : std::to_string(all.size()) + " readers";
    for (std::size_t i = 0; i < std::min(all.size(), kMaxNamed); ++i)
        text.append(i == 0 ? ": " : "; ").append(evicted_name(all[i]));
    if (all.size() > kMaxNamed) text += "; and " + std::to_string(all.size() - kMaxNamed) + " more";
    return text;
}

Target target_of(const std::string& token, const Inspection& seen) {
    Target target{token, 0, seen.nodes.size(), Nanos{0}};
    for (const NodeInspection& node : seen.nodes) {
        if (!node.present || node.token != token) continue;
        ++target.votes;
        if (!node.remaining) {
            target.remaining.reset();
        } else if (target.remaining) {
            target.remaining = std::max(*target.remaining, *node.remaining);
        }
    }
    return target;
}

Error not_broken(std::string why) { return Error(Errc::not_held, std::move(why)); }

Error semaphore_error(const std::string& name) {
    return not_broken(one_line(name) + " is a semaphore: break one slot at a time, such as " +
                      shell_word(detail::slot_name(name, 0), "'{NAME}:0'") +
                      " for slot 0; inspect shows their holders");
}

/// Chooses the token that was named, that has a quorum, or that is the only one (the other nodes
/// that had it may be down).
Result<Target> choose(const BreakFlags& flags, const Inspection& seen) {
    std::map<std::string, int> tokens;
    for (const NodeInspection& node : seen.nodes) {
        if (node.present) ++tokens[node.token];
    }
    std::string token = flags.token.empty() ? seen.holder : flags.token;
    if (token == kAllReaders) token = kReaders.view();
    // A receiver may have adopted the lock with a new token.
    if (const auto named = Token::parse(flags.token)) {
        const Token family = detail::family_of(*named);
        int most = 0;
        for (const auto& [each, votes] : tokens) {
            if (votes <= most || !detail::token_matches(family.view(), each)) continue;
            token = each;
            most = votes;
        }
    }
    if (token.empty() && tokens.size() == 1) token = tokens.begin()->first;
    if (tokens.empty()) return not_broken("nobody holds " + one_line(flags.resource));
    if (token.empty()) {
        std::string all;
        for (const auto& [each, votes] : tokens) {
            const std::string word =
                each == kReaders.view() ? kAllReaders : shell_word(each, "TOKEN");
            all += (all.empty() ? "" : ", ") + word + " on " + std::to_string(votes);
        }
        return not_broken("no holder has a quorum (" + all + "): choose one with --token");
    }
    if (!tokens.contains(token)) {
        return not_broken(one_line(flags.resource) + " is not held by " + shortened(token));
    }
    if (!Token::parse(token) && token != kReaders.view()) {
        return Error(
            Errc::unsupported,
            "the key " + one_line(flags.resource) + " holds \"" + shortened(token) +
                "\", which is not a quorumlock token: another program set it; find out "
                "which one, and delete the key by hand only if that program does not need it");
    }
    return target_of(token, seen);
}

bool confirmed(const std::string& resource, const Target& target) {
    const std::vector<LockHolder>& all = target.holders;
    const char* effect = "The holder is not stopped: it keeps working until it notices.";
    if (target.token == kReaders.view()) {
        effect = "All readers lose it. They are not stopped: they keep working until they notice.";
    }
    if (!all.empty() && std::ranges::all_of(all, is_kept)) {
        effect = "Nothing is stuck. Without the lock, the work may run again too early.";
    } else if (!all.empty() && all.front().kind == detail::HolderKind::leader) {
        effect = "Another candidate takes over at once, while this one leads until it notices.";
    } else if (std::ranges::any_of(all, is_script)) {
        effect =
            "The script may still be working. It notices nothing until it extends or releases.";
    }
    std::fprintf(stderr, "%s is held by %s on %s, %s.\n%s Break it? [y/N] ",
                 one_line(resource).c_str(), evicted_text(target).c_str(),
                 votes_text(target).c_str(), remaining_text(target).c_str(), effect);
    std::string answer;
    std::getline(std::cin, answer);
    return answer == "y" || answer == "Y" || answer == "yes";
}

/// Whether any node deleted it. A node compares before it deletes, so another token is never
/// touched.
bool deleted_somewhere(const Result<void>& released) {
    if (released) return true;
    const auto& nodes = released.error().nodes();
    return std::any_of(nodes.begin(), nodes.end(),
                       [](const NodeReport& node) { return node.vote == NodeVote::granted; });
}

struct Broken {
    Inspection now;
    std::vector<std::string> unasked;  ///< Nodes that did not answer, and may still hold it.
};

Result<Broken> delete_token(LockService& service, const std::string& resource,
                            const std::string& by, const Target& target) {
    bool deleted = false;
    for (int i = 0; i < kTries; ++i) {
        const bool again = deleted;  // A key that comes back belongs to the same break.
        deleted = deleted_somewhere(again ? service.release(resource, target.token).get()
                                          : service.break_lock(resource, target.token, by).get()) ||
                  deleted;
        auto seen = service.inspect(resource).get();
        if (!seen) return std::move(seen).error();
        const bool left = target_of(target.token, *seen).votes > 0;
        if (left && i + 1 < kTries) continue;
        // A majority without the key may answer first. Then we don't learn whether a node deleted
        // it.
        if (!left && target.votes < static_cast<int>(quorum_of(target.nodes))) deleted = true;
        if (!deleted) {
            return not_broken(
                "the holder has changed since it was shown, so nothing was deleted: " +
                (seen->holder.empty() ? "nobody has a quorum now"
                                      : "it is " + shortened(seen->holder) + " now") +
                (seen->held_by.empty() ? "" : ", " + seen->held_by));
        }
        Broken broken{std::move(*seen), {}};
        for (const NodeInspection& node : broken.now.nodes) {
            if (!node.answered || node.token == target.token) broken.unasked.push_back(node.node);
        }
        return broken;
    }
    return not_broken("");  // not reached
}

/// Takes one fencing token. Systems that check fencing numbers can then be given one that is
/// larger than the broken holder's. If somebody holds the lock already, returns that holder's
/// number.
Result<std::uint64_t> raise_fence(LockService& service, const std::string& resource,
                                  const ServiceOptions& options) {
    AcquireOptions acquire;
    acquire.ttl = std::min<Nanos>(std::chrono::seconds(10), options.max_ttl);
    acquire.renew = false;
    auto lock = service.acquire(resource, acquire).get();
    if (lock) {
        const std::uint64_t fence = lock->fence();
        (void)lock->release().get();
        return fence;
    }
    if (lock.error().code() != Errc::contended) return std::move(lock).error();
    auto seen = service.inspect(resource).get();
    if (!seen) return std::move(seen).error();
    std::uint64_t fence = 0;
    for (const NodeInspection& node : seen->nodes) fence = std::max(fence, node.fence);
    return fence;
}

bool is_only_node_quarantined(const Error& error) {
    return error.nodes().size() == 1 && error.nodes().front().kind == CauseClass::quarantined;
}

int report_result(const Context& context, const BreakFlags& flags, const Target& target,
                  const Broken& broken, const std::optional<std::uint64_t>& fence) {
    if (context.json) {
        ordered_json object;
        put_bytes(object, "resource", flags.resource);
        object["broken"] = true;
        object["token"] = target.token;
        object["by"] = one_line(flags.by);
        for (const LockHolder& each : target.holders)
            object["evicted"].push_back(holder_json(each));
        object["votes"] = target.votes;
        if (target.remaining) {
            object["remaining_ms"] = in_milliseconds(*target.remaining);
        } else {
            object["remaining_ms"] = nullptr;
        }
        if (fence && *fence != 0) object["fence"] = *fence;
        if (!broken.now.holder.empty()) put_bytes(object, "holder", broken.now.holder);
        object["not_asked"] = broken.unasked;
        if (!print_json(object)) {
            return context.not_written("break", "done, but stdout cannot be written");
        }
        return kOk;
    }
    std::string line = "broke the lock " + one_line(flags.resource) + " of " +
                       evicted_text(target) + " (" + votes_text(target) + ", " +
                       remaining_text(target) + ") by " + one_line(flags.by);
    if (fence && *fence != 0) line += "; fencing token " + std::to_string(*fence);
    const bool printed = print_text(line + "\n");
    for (const std::string& node : broken.unasked) {
        std::fprintf(stderr, "quorumlock: break: %s did not answer, and may still hold the lock\n",
                     one_line(node).c_str());
    }
    return printed ? kOk : context.not_written("break");
}

int run_break(const Context& context, BreakFlags flags) {
    if (flags.by.size() > 256) return context.usage("break", "--by has at most 256 bytes");
    if (flags.by.empty()) flags.by = operator_name();
    auto checked = check_resource(flags.resource);
    if (!checked) return context.fail("break", checked.error());
    if (!flags.yes && (isatty(STDIN_FILENO) == 0 || isatty(STDERR_FILENO) == 0)) {
        return context.usage("break", "there is no terminal for the question: give --yes");
    }
    auto settings = context.settings();
    if (!settings) return context.fail("break", settings.error());
    if (!context.service_flags.contains("client-name")) {
        settings->service.client_name += "-break";  // to recognise it on the servers
    }
    settings->service.observer = exporter(context);
    auto service = LockService::open(settings->nodes, settings->service);
    if (!service) return context.fail("break", service.error());
    auto seen = service->inspect(flags.resource).get();
    if (!seen) return context.fail("break", seen.error());
    if (auto enough = seen->check(); !enough) return context.fail("break", enough.error());
    if (seen->votes == 0) {
        const auto semaphore = service->inspect_slots(flags.resource, detail::kMaxSlots).get();
        if (semaphore && semaphore->slots_in_use > 0)
            return context.fail("break", semaphore_error(flags.resource));
    }
    auto target = choose(flags, *seen);
    if (!target) return context.fail("break", target.error());
    LockDetails details = read_details(context, flags.resource, *seen, 0, target->token);
    target->holders = details.holder ? std::vector{*details.holder} : std::move(details.readers);
    if (!flags.yes && !confirmed(flags.resource, *target)) {
        return context.fail("break", not_broken("nothing was deleted"));
    }
    auto broken = delete_token(*service, flags.resource, flags.by, *target);
    if (!broken) return context.fail("break", broken.error());
    if (!context.fence) return report_result(context, flags, *target, *broken, std::nullopt);
    const auto fence = raise_fence(*service, flags.resource, settings->service);
    if (fence) return report_result(context, flags, *target, *broken, *fence);
    const int code = report_result(context, flags, *target, *broken, std::nullopt);
    if (is_only_node_quarantined(fence.error())) {
        context.notice(
            "no fencing token was taken, because the server is quarantined; the next holder gets a "
            "larger one");
        return code;
    }
    return context.fail("break", Error(fence.error().code(),
                                       "the lock is broken, but no fencing token could be taken: " +
                                           fence.error().message(),
                                       fence.error().nodes()));
}

}  // namespace

void add_break(CLI::App& app, Context& context) {
    auto flags = std::make_shared<BreakFlags>();
    CLI::App* verb = app.add_subcommand("break", "Take a lock away from its holder");
    verb->add_option("RESOURCE", flags->resource, "the lock's name")->required();
    verb->add_option("--token", flags->token,
                     "break the lock only if this token holds it, or `readers` for several readers "
                     "[the token that is found]");
    verb->add_option("--by", flags->by,
                     "who breaks the lock, for telemetry, 1..256 bytes [USER@HOST]")
        ->type_name("NAME");
    verb->add_flag("--yes", flags->yes, "do not ask for confirmation; needed without a terminal");
    verb->footer(
        "Shows who holds the lock, asks for confirmation, and deletes only this holder's lock.\n"
        "Then it takes a fencing token, which is larger than the holder's: storage that checks\n"
        "these tokens and has seen the new one refuses the old holder's writes.\n"
        "While your only server is quarantined, the lock is broken without that step.\n"
        "--json prints {\"resource\", \"broken\", \"token\", \"by\", \"votes\", \"remaining_ms\",\n"
        "\"fence\", \"holder\" (if the lock has a new one), \"not_asked\", \"evicted\"}.\n"
        "Exit codes: 1 nothing was deleted (nobody holds the lock, the holder has changed, or you\n"
        "said no); 69 too few nodes answered.\n"
        "If OTEL_EXPORTER_OTLP_ENDPOINT is set, the span DistributedLock.Break says who did it.");
    set_action(*verb, context, [&context, flags] { return run_break(context, *flags); });
}

}  // namespace quorumlock::cli
