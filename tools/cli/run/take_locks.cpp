#include "tools/cli/run/take_locks.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <cstdlib>
#include <functional>
#include <stop_token>
#include <utility>

#include <quorumlock/token.h>

#include "lib/env/system.h"
#include "lib/recipes/campaign.h"
#include "lib/service/slot_name.h"
#include "tools/cli/common/durations.h"
#include "tools/cli/common/interruptible.h"
#include "tools/cli/common/output.h"
#include "tools/cli/common/quarantine_wait.h"
#include "tools/cli/run/once_per.h"
#include "tools/cli/verbs.h"

namespace quorumlock::cli {
namespace {

Result<std::vector<Lock>> as_list(Result<Lock> lock) {
    if (!lock) return std::move(lock).error();
    std::vector<Lock> locks;
    locks.push_back(*std::move(lock));
    return locks;
}

/// If the nodes cannot extend a lease, the command gets a single lease, and has to end before it
/// does.
template <class F>
Result<std::vector<Lock>> acquire_for(const Context& context, LockService& service,
                                      const RunPlan& plan, const RunFlags& flags,
                                      const std::stop_token& stop, F&& wait) {
    AcquireOptions options = plan.acquire;
    if (!flags.also.empty()) return wait(service.acquire_all(flags.names(), options, stop));
    const auto acquire = [&] {
        while (leads(context)) {
            auto term = as_list(wait(detail::campaign(
                detail::ServiceRef(service), flags.resource, options, stop,
                plan.has_led ? detail::OnRefusal::wait : detail::OnRefusal::fail_at_once)));
            if (term || !detail::stands_again(term.error())) return term;
        }
        if (flags.slots == 0) return as_list(wait(service.acquire(flags.resource, options, stop)));
        return wait(service.acquire_slots(flags.resource, flags.slots, std::max(flags.permits, 1),
                                          options, stop));
    };
    auto locks = acquire();
    if (!locks && locks.error().code() == Errc::unsupported) {
        options.renew = false;
        locks = acquire();
        if (locks && !flags.quiet) {
            context.notice("these nodes cannot extend a lock: the command must exit within " +
                           format_duration(options.ttl) + " (--ttl)");
        }
    }
    return locks;
}

/// Returns no lock if the job need not run.
Result<std::vector<Lock>> lock_of_turn(Result<detail::JobTurn> turn, Taken& taken) {
    if (!turn) return std::move(turn).error();
    std::vector<Lock> locks;
    if (turn->must_run()) locks.push_back(std::move(turn->lock()));
    taken.turn = *std::move(turn);
    return locks;
}

/// Empty if the locks are free or ours by now, as when the wait was for a new server.
std::string why_waiting(const Context& context, const RunFlags& flags, LockService& service,
                        Refusals& refusals) {
    if (auto nodes = service.nodes().get()) {
        refusals.add_to(*nodes);
        const auto ready =
            std::count_if(nodes->begin(), nodes->end(), [](auto& node) { return node.ready; });
        if (ready <= std::ssize(*nodes) / 2) {
            const auto missing =
                std::find_if(nodes->begin(), nodes->end(), [](auto& node) { return !node.ready; });
            const bool limited = flags.wait.empty() ? !leads(context) : flags.wait != "forever";
            const std::string limit =
                limited ? ", for up to " + (flags.wait.empty() ? "2m" : flags.wait) : "";
            return "waiting for the servers" + limit + ": " + std::to_string(ready) + " of " +
                   std::to_string(nodes->size()) + " are ready. " + missing->node + ": " +
                   missing->cause + "; see quorumlock doctor";
        }
    }
    if (flags.slots > 0) {
        return "waiting for " + (flags.permits > 1 ? std::to_string(flags.permits) : "one") +
               " of the " + std::to_string(flags.slots) + " slots of " + flags.resource +
               " (--wait " + flags.wait + ")";
    }
    std::string name = flags.resource, holder;
    bool may_have_rival = false;
    for (const std::string& each : flags.names()) {
        const auto seen = service.inspect(each).get();
        may_have_rival = may_have_rival || !seen;
        // Some of the locks may be ours already.
        if (!seen || seen->held_by.starts_with(env::this_process() + " ")) continue;
        may_have_rival = may_have_rival || seen->votes > 0 || seen->waiting > 0;
        if (holder.empty()) name = each;
        if (holder.empty()) holder = one_line(seen->held_by);
    }
    if (!may_have_rival) return {};
    if (leads(context)) {
        return (holder.empty() ? "another machine" : holder) + " leads " + flags.resource +
               " now; waiting to take over";
    }
    if (flags.wait.empty()) {
        return (holder.empty() ? "another machine" : holder) + " runs " + flags.resource +
               " now; waiting in case that run fails";
    }
    return "waiting for the lock " + name + (holder.empty() ? "" : ", held by " + holder) +
           " (--wait " + flags.wait + ")";
}

std::optional<Error> foreign_key_of(const RunFlags& flags, LockService& service) {
    if (flags.slots > 0) return std::nullopt;  // Its keys have other names.
    for (const std::string& name : flags.names()) {
        if (auto foreign = foreign_key(service, name)) return foreign;
    }
    return std::nullopt;
}

/// Finds a lock that an outer `run` holds and that this one would wait for.
std::optional<std::string> held_by_caller(const RunFlags& flags, LockService& service) {
    const std::vector<std::string> names = flags.names();
    for (std::size_t i = 0;; ++i) {
        const char* const outer = std::getenv(variable("RESOURCE", i).c_str());
        const char* const token = std::getenv(variable("TOKEN", i).c_str());
        if (outer == nullptr || token == nullptr) return std::nullopt;
        if (std::find(names.begin(), names.end(), outer) == names.end()) continue;
        const char* const slot = std::getenv("QUORUMLOCK_SLOT");
        if ((slot != nullptr) != (flags.slots > 0)) continue;  // Different locks.
        const auto seen =
            service.inspect(slot != nullptr ? detail::slot_name(outer, std::atoi(slot)) : outer)
                .get();
        if (!seen) continue;
        const auto parsed = Token::parse(token);
        const bool reads = parsed && parsed->shared() && seen->holder == kReaders.view();
        if (seen->holder == token || (reads && !flags.shared)) return outer;
    }
}

WantedLocks wanted_by(const RunFlags& flags) {
    return {flags.names(), flags.shared, flags.slots, std::max(flags.permits, 1)};
}

bool has_terminal() {
    return Descriptor(::open("/dev/tty", O_RDONLY | O_CLOEXEC | O_NONBLOCK)).get() >= 0;
}

/// A standby gets the signals that are meant for the leader's command, such as that of `systemctl
/// reload`. SIGHUP stops it only if its terminal was closed.
std::function<bool(int)> signals_that_stop(const Context& context) {
    if (!leads(context)) return asks_to_end;
    return [had_terminal = has_terminal()](int signal) {
        if (signal == SIGHUP) return had_terminal && !has_terminal();
        return signal != SIGUSR1 && signal != SIGUSR2 && asks_to_end(signal);
    };
}

std::vector<Reminder> reminders_of(const Context& context, const RunPlan& plan,
                                   const RunFlags& flags, std::function<void()> explain) {
    std::vector<Reminder> all;
    if (plan.acquire.wait > Nanos{0}) all.push_back({std::chrono::seconds(1), std::move(explain)});
    if (plan.once_per > Nanos{0} && plan.acquire.wait > plan.once_per) {
        all.push_back({plan.once_per, [&context, &flags] {
                           context.notice("still waiting for the lock, so " +
                                          missed_period_text(flags));
                       }});
    }
    return all;
}

std::optional<Error> check_before_acquire(const RunPlan& plan, const RunFlags& flags,
                                          LockService& service) {
    if (const auto outer = held_by_caller(flags, service)) {
        return Error(Errc::invalid_argument, "this command already runs under the lock " + *outer +
                                                 "; leave out the inner quorumlock");
    }
    if (plan.min_hold > Nanos{0} && !detail::ServiceRef(service).can_swap())
        return Error(Errc::unsupported, "--min-hold needs Redis or Valkey servers");
    return std::nullopt;
}

/// Returns the exit code. --quiet hides another holder, unless that makes a job miss its period.
int report_refusal(const Context& context, const RunPlan& plan, const RunFlags& flags,
                   LockService& service, const Error& error) {
    const bool contended = error.code() == Errc::contended;
    if (contended && plan.once_per > Nanos{0} && !has_begun_elsewhere(service, plan, flags))
        return context.fail(context.chosen_verb, with_advice(error, missed_period_text(flags)));
    if (contended && flags.quiet) return context.conflict_exit_code;
    return context.fail(context.chosen_verb, with_wait_advice(error, plan.acquire.wait));
}

}  // namespace

std::optional<int> take_locks(const Context& context, const RunPlan& plan, const RunFlags& flags,
                              LockService& service, Refusals& refusals, const Meanwhile& meanwhile,
                              Taken& taken) {
    if (const auto wrong = check_before_acquire(plan, flags, service))
        return context.fail(context.chosen_verb, *wrong);

    std::stop_source stop;
    std::optional<int> interrupted_by;
    std::optional<Error> foreign;
    bool explained = false;
    const auto reminders = reminders_of(context, plan, flags, [&] {
        if (std::exchange(explained, true)) return;
        foreign = foreign_key_of(flags, service);
        if (foreign) {
            stop.request_stop();
        } else if (!flags.quiet) {
            if (leads(context)) meanwhile.warnings.show();
            const std::string why = why_waiting(context, flags, service, refusals);
            if (!why.empty()) context.notice(why);
        }
    });
    // The last term may have taken a SIGCHLD, and left the wake-up of its loss.
    (void)meanwhile.command.take_status();
    meanwhile.signals.wake().clear();
    const auto stops = [&, asks_to_stop = signals_that_stop(context)](int signal) {
        if (signal == SIGCHLD) (void)meanwhile.command.take_status();
        return asks_to_stop(signal);
    };
    const auto wait = [&](auto asked) {
        return wait_interruptibly(std::move(asked), stop, meanwhile.signals, interrupted_by,
                                  reminders, stops);
    };
    const auto attempt = [&] {
        if (plan.once_per == Nanos{0})
            return acquire_for(context, service, plan, flags, stop.get_token(), wait);
        return lock_of_turn(wait(detail::begin_job(service, flags.resource, plan.once_per,
                                                   once_options_of(plan, flags), stop.get_token())),
                            taken);
    };
    auto locks = flags.wait.empty() && plan.acquire.wait == Nanos{0}
                     ? QuarantineWait(context, service, wanted_by(flags), flags.quiet)
                           .outlast(attempt, meanwhile.signals, interrupted_by, stops)
                     : attempt();
    if (interrupted_by) return exit_code_after(*interrupted_by);
    if (!locks) {
        const bool contended = locks.error().code() == Errc::contended;
        if (contended && !foreign) foreign = foreign_key_of(flags, service);
        if (foreign) return context.fail(context.chosen_verb, *foreign);
        return report_refusal(context, plan, flags, service, locks.error());
    }
    taken.locks = *std::move(locks);
    if (!taken.locks.empty()) return std::nullopt;
    explain_skip(context, plan, flags, taken.turn->run());
    return kOk;
}

}  // namespace quorumlock::cli
