// contender LEDGER URI,URI,... MAX_TTL_MS RESOURCES [VOTES [GUARD]]: takes locks, writes to the
// ledger while it holds, and is now and then too late, until SIGTERM. Exit code 0; 1: something is
// wrong, as printed. With VOTES it uses only locks that have so many. At the end it prints for each
// verb the longest time one took, and its limit, in microseconds.
//
// RESOURCES is a number of locks, of which it takes one at a time. "places:3": it takes a place of
// a semaphore that has 3. "names:3": it takes 3 locks at once. "lead:1": it takes part in an
// election.
//
// GUARD: auto or strict, for servers that fail over. Its locks are those of this mode. With auto
// two may hold at once, which only the ledger shows.
#include <signal.h>

#include <algorithm>
#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <ctime>
#include <random>
#include <string>
#include <thread>
#include <vector>

#include <quorumlock/election.h>
#include <quorumlock/lock_service.h>

#include "tests/support/grant_ledger.h"

namespace {

using namespace std::chrono_literals;
using namespace quorumlock;
using std::chrono::milliseconds;

volatile sig_atomic_t ended = 0;

Instant now() {
    timespec t{};
    ::clock_gettime(CLOCK_BOOTTIME, &t);
    return Instant(std::chrono::seconds(t.tv_sec) + Nanos(t.tv_nsec));
}

constexpr Nanos kWait = 1s;

/// How long one verb took, at most.
class Longest {
  public:
    Longest(const char* verb, Nanos limit) : verb_(verb), limit_(limit) {}

    template <class Call>
    auto of(Call call) {
        const Instant start = now();
        auto result = call();
        longest_ = std::max(longest_, now() - start);
        return result;
    }
    void print() const {
        std::printf("%s %lld %lld\n", verb_, static_cast<long long>(longest_.count() / 1000),
                    static_cast<long long>(limit_.count() / 1000));
    }

  private:
    const char* const verb_;
    const Nanos limit_;
    Nanos longest_{0};
};

struct Limits {
    milliseconds ttl, node_timeout;
    std::string resources;
    int votes;
    std::string guard;
};

class Contender {
  public:
    Contender(const char* ledger, LockService service, Limits limits)
        : ledger_(ledger),
          service_(std::move(service)),
          ttl_(limits.ttl),
          kind_(limits.resources.substr(0, limits.resources.find(':') + 1)),
          resources_(static_cast<unsigned>(std::atol(limits.resources.c_str() + kind_.size()))),
          votes_(limits.votes),
          guard_(limits.guard),
          extends_("extend", limits.node_timeout),
          releases_("release", limits.node_timeout) {}

    /// False: something is wrong.
    bool cycle() {
        if (kind_ == "lead:") return lead();
        const Instant asked = now();
        auto locks = acquires_.of([&] { return acquire(); });
        const Instant granted = now();
        if (!locks) return is_usual(locks.error());
        std::vector<testing::Grant> grants;
        for (const Lock& lock : *locks) {
            if (!has_votes(lock)) return true;
            if (lock.fence() == 0) return wrong("a grant without a fence");
            grants.push_back({std::string(lock.resource()), lock.fence(), asked, granted});
        }
        if (one_in(128)) std::this_thread::sleep_for(ttl_ + 50ms);  // as if it had been stopped
        bool written = true;
        for (const auto& grant : grants) written = ledger_.write(grant) && written;
        work(locks->front());
        const Instant until = now();
        if (std::all_of(locks->begin(), locks->end(), [](const Lock& l) { return l.held(); })) {
            if (!written && guard_ != "auto")
                return wrong(grants[0].resource + " is held, and its fence was refused");
            for (const auto& grant : grants) ledger_.was_held(grant, until);
        }
        // Else they are let go of in the background.
        if (one_in(8)) return true;
        for (Lock& lock : *locks) (void)releases_.of([&] { return lock.release().get(); });
        return true;
    }
    void print() const {
        for (const Longest* each : {&acquires_, &extends_, &releases_}) each->print();
    }

  private:
    bool one_in(unsigned n) { return random_() % n == 0; }

    Result<std::vector<Lock>> acquire() {
        const AcquireOptions options{.ttl = ttl_, .wait = kWait, .renew = false};
        if (kind_ == "names:") {
            std::vector<std::string> names;
            for (unsigned i = 0; i < resources_; ++i) names.push_back("r" + std::to_string(i));
            std::shuffle(names.begin(), names.end(), random_);
            return service_.acquire_all(std::move(names), options).get();
        }
        std::string name = "r" + std::to_string(random_() % resources_);
        if (!guard_.empty()) name = "{" + name + "}" + guard_;
        auto lock = kind_ == "places:"
                        ? service_.acquire_slot("s", static_cast<int>(resources_), options).get()
                        : service_.acquire(name, options).get();
        if (!lock) return std::move(lock).error();
        std::vector<Lock> one;
        one.push_back(*std::move(lock));
        return one;
    }

    bool lead() {
        testing::Grant grant{.resource = "lead", .fence = 0, .asked = now(), .granted = {}};
        Election election(service_, grant.resource, {.ttl = ttl_});
        while (ended == 0 && !election.leads()) std::this_thread::sleep_for(1ms);
        grant.granted = now();
        grant.fence = election.term();
        if (grant.fence == 0) return true;  // It has ended, or was lost at once.
        const bool written = ledger_.write(grant);
        std::this_thread::sleep_for(milliseconds(random_() % 5));
        const Instant until = now();
        if (election.term() != grant.fence) return true;
        if (!written) return wrong("a leader's term was refused");
        ledger_.was_held(grant, until);
        return true;
    }

    void work(Lock& lock) {
        if (one_in(4)) std::this_thread::sleep_for(milliseconds(random_() % 5));
        if (one_in(32)) std::this_thread::sleep_for(ttl_ * 3 / 4);
        if (one_in(4)) (void)extends_.of([&] { return lock.extend(ttl_).get(); });
    }

    /// An acquire is answered at the quorum; the votes of the others come a moment later, or never.
    bool has_votes(const Lock& lock) const {
        while (lock.votes() < votes_ && lock.held()) std::this_thread::sleep_for(1ms);
        return lock.votes() >= votes_;
    }

    bool wrong(const std::string& text) {
        std::fprintf(stderr, "contender: %s\n", text.c_str());
        ledger_.add_violation(text);
        return false;
    }

    bool is_usual(const Error& error) {
        switch (error.code()) {
            case Errc::contended:
            case Errc::no_quorum:
            case Errc::timed_out:
            case Errc::expired:
                return true;
            default:
                return wrong(error.to_string());
        }
    }

    testing::GrantLedger ledger_;
    LockService service_;
    const milliseconds ttl_;
    const std::string kind_;  ///< "places:"; "": ordinary locks.
    const unsigned resources_;
    const int votes_;
    const std::string guard_;
    Longest acquires_{"acquire", kWait}, extends_, releases_;
    std::minstd_rand random_{std::random_device{}()};
};

}  // namespace

int main(int argc, char** argv) {
    if (argc < 5 || argc > 7) return std::fputs("contender: four to six arguments\n", stderr), 64;
    const std::string guard = argc == 7 ? argv[6] : "";
    ::signal(SIGTERM, [](int) { ended = 1; });
    const milliseconds max_ttl(std::atol(argv[3]));
    ServiceOptions options;
    options.max_ttl = max_ttl;
    options.node_timeout = max_ttl / 4;
    options.connect_timeout = guard.empty() ? 20s : 1s;
    if (guard == "strict") options.restart_guard = RestartGuard::strict;
    options.retry_delay = 1ms;
    options.retry_delay_max = 20ms;
    auto service = LockService::open(detail::split_uris(argv[2]), options);
    if (!service) {
        return std::fprintf(stderr, "contender: %s\n", service.error().to_string().c_str()), 1;
    }
    Contender contender(argv[1], std::move(service).value(),
                        {.ttl = max_ttl,
                         .node_timeout = max_ttl / 4,
                         .resources = argv[4],
                         .votes = argc >= 6 ? std::atoi(argv[5]) : 0,
                         .guard = guard});
    while (ended == 0) {
        if (!contender.cycle()) return 1;
    }
    contender.print();
    return 0;
}
