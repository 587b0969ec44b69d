#include "tools/cli/doctor/trial_locks.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <cstddef>
#include <format>
#include <future>
#include <string>
#include <utility>

#include <quorumlock/lock_service.h>

#include "lib/base/cause_parts.h"
#include "lib/base/text.h"
#include "tools/cli/common/random_id.h"

namespace quorumlock::cli {
namespace {

constexpr Nanos kTrialTtl = std::chrono::seconds(30);

struct LockTrial {
    LockService& service;
    std::string name;
    AcquireOptions options;

    /// A Dapr sidecar can only take and release a lock.
    static Result<void> if_supported(Result<void> result) {
        return !result && result.error().code() == Errc::unsupported ? Result<void>() : result;
    }
    Result<void> use(Result<Lock> lock) const {
        if (!lock) return lock.error();
        const auto extended = if_supported(lock->extend(2 * options.ttl).get());
        const auto released = lock->release().get();
        return extended ? released : extended;
    }

    Result<void> plain() const { return use(service.acquire(name, options).get()); }
    /// The servers store a lone reader as they do a writer.
    Result<void> readers() const {
        AcquireOptions shared = options;
        shared.shared = true;
        auto first = service.acquire(name, shared).get();
        if (!first) return first.error();
        const auto second = use(service.acquire(name, shared).get());
        return second ? use(std::move(first)) : second;
    }
    Result<void> slot() const {
        auto lock = service.acquire_slot(name, 2, options).get();
        if (!lock) return lock.error();
        const auto seen = service.inspect_slots(name, 2).get();
        const auto counted = if_supported(seen ? seen->check() : seen.error());
        return counted ? use(std::move(lock)) : counted;
    }
    Result<void> waiter() const {
        auto first = service.acquire(name, options).get();
        if (!first) return first.error();
        const std::string token(first->token());
        first->detach();  // Otherwise the waiter would not ask the server.
        AcquireOptions patient = options;
        patient.wait = options.ttl / 2;
        auto second = service.acquire(name, patient);
        const auto released = service.release(name, token).get();
        return released ? use(second.get()) : released;
    }
};

struct TrialKind {
    const char* name;
    Result<void> (LockTrial::*run)() const;
};
constexpr std::array<TrialKind, 4> kTrialKinds{{{"a lock", &LockTrial::plain},
                                                {"a readers' lock", &LockTrial::readers},
                                                {"a semaphore", &LockTrial::slot},
                                                {"a waiter", &LockTrial::waiter}}};

/// The permissions for a lock usually cover the names that begin with its name.
std::string trial_name(const std::string& resource) {
    return resource.substr(0, limits::kMaxResourceBytes - 100) +
           "#quorumlock:doctor:" + random_id() + random_id();
}

/// `explained`: other findings say that this node lacks a command or a key.
Finding trial_failure(int node, const TrialKind& kind, const Error& error, const DoctorTerms& terms,
                      bool explained) {
    Cause cause{CauseClass::none, error.message()};
    if (!error.nodes().empty())
        cause = {error.nodes()[0].kind, error.nodes()[0].cause, error.nodes()[0].parts};
    const std::string_view reply = reply_in(cause.parts);
    const bool is_plain = kind.run == &LockTrial::plain;
    // The checkup cannot see this if the user may only use the keys of its own locks.
    const bool lacks_time = reply.contains(nodes::kNotFromScripts);
    if (reply.contains("NOPERM") || ((explained || lacks_time) && !is_plain)) {
        return {node, "locks", Severity::note,
                std::format("{} was not tried: {}", kind.name, cause.text),
                is_plain ? "name one of your locks with --resource" : ""};
    }
    return diagnosed(node, "locks", std::string(kind.name) + " does not work: ", cause, terms);
}

std::vector<Finding> try_on_node(int node, const std::string& uri, const DoctorTerms& terms,
                                 bool explained) {
    // Nobody else has this name, so neither a quarantine nor a majority matters.
    ServiceOptions options = terms.service;
    options.restart_guard = RestartGuard::off;
    options.node_timeout = std::max(options.node_timeout, options.connect_timeout);
    options.max_ttl = ServiceOptions{}.max_ttl;
    options.min_validity = options.fence_retention = options.outage_grace = Nanos{0};
    options.drain_timeout = options.connect_timeout;
    options.on_warning = [](std::string_view) {};
    auto service = LockService::open(std::vector<std::string>{uri}, std::move(options));
    if (!service)
        return {
            {node, "locks", Severity::note, "were not tried: " + service.error().message(), ""}};
    std::vector<Finding> findings;
    std::string working;
    for (const TrialKind& kind : kTrialKinds) {
        const LockTrial trial{*service,
                              trial_name(terms.questions.resource),
                              {.ttl = kTrialTtl, .renew = false, .fence = terms.fence}};
        const Result<void> result = (trial.*kind.run)();
        if (result) {
            working += (working.empty() ? "" : ", ") + std::string(kind.name);
        } else if (result.error().code() != Errc::unsupported) {
            findings.push_back(trial_failure(node, kind, result.error(), terms, explained));
        }
        if (working.empty()) return findings;  // The other kinds would fail for the same reason.
    }
    findings.push_back({node, "locks", Severity::ok, "these work: " + working, ""});
    return findings;
}

/// A trial would only add entries to the server's ACL LOG.
bool is_confined(const DoctorNode& node, const DoctorTerms& terms) {
    const auto refuses = [&terms](const DoctorNode& each) {
        return each.redis && refuses_invented_keys(*each.redis, terms);
    };
    return terms.fence && (refuses(node) || std::ranges::any_of(node.members, refuses));
}

}  // namespace

void try_locks(const Settings& settings, const std::vector<DoctorNode>& nodes,
               const DoctorTerms& terms, std::vector<Finding>& findings) {
    std::vector<std::future<std::vector<Finding>>> trials;
    for (std::size_t i = 0; i < settings.nodes.size(); ++i) {
        const int node = static_cast<int>(i);
        bool broken = false, explained = false;
        for (const Finding& finding : findings) {
            if (finding.node != node || finding.severity == Severity::ok || finding.locks_work)
                continue;
            broken = broken || finding.severity == Severity::error;
            explained = explained || finding.check == "rights" || finding.check == "version";
        }
        if (broken || is_confined(nodes[i], terms)) continue;
        trials.push_back(std::async(std::launch::async | std::launch::deferred, try_on_node, node,
                                    settings.nodes[i], terms, explained));
    }
    for (auto& trial : trials) {
        for (Finding& finding : trial.get()) findings.push_back(std::move(finding));
    }
}

}  // namespace quorumlock::cli
