// A client that needs several locks at once: a place in a semaphore, several names, or an election.
// No other client uses its resources, because it could take places without the semaphore.
#pragma once

#include <functional>
#include <list>
#include <optional>
#include <stop_token>
#include <string>
#include <vector>

#include <quorumlock/election.h>

#include "tests/sim/checkers/judge.h"
#include "tests/sim/clients/sim_service.h"

namespace quorumlock::sim {

class SeveralClient {
  public:
    /// Gets whether the request was granted.
    using Done = std::function<void(bool)>;

    SeveralClient(SimService& service, Judge& judge, const Plan& plan, int index);

    void start();
    /// Starts nothing more, and releases what it has.
    void stop();
    bool idle() const noexcept { return dead_ || (!busy_ && held_.empty() && !election_); }
    /// Like those of SimClient.
    void die();
    void bury();
    SimService& service() noexcept { return service_; }
    /// Called when code has run in its process.
    void poll();

    // ---- for the end of a run ----
    void take_place(int places, AcquireOptions options, Done done);
    /// Acquires all names, in an order that depends on `index`.
    void take_names(AcquireOptions options, Done done);
    void stand(Nanos ttl);
    bool leads() const noexcept { return reign_ != nullptr; }
    /// Releases one lock, or all locks and the election.
    void drop(std::size_t which);
    void drop_all();

  private:
    struct Holding {
        Lock lock;
        int resource = 0;
        Belief* belief = nullptr;
        Attempt* attempt = nullptr;
    };

    template <class F>
    auto guarded(F f) {
        return [this, f = std::move(f)](auto result) mutable {
            if (!dead_) f(std::move(result));
        };
    }
    void step();
    void begin_something();
    void take_permits(int places, int permits, AcquireOptions options);
    void hold_place(Lock lock, int places, const Renewal& renewal);
    /// Follows the changes of the leader until this client resigns.
    void observe(std::optional<std::string> known, std::stop_token stop);
    void later(Time pause);
    /// From now on, any of these locks may be granted before the client knows it.
    void ask(int first, int count);
    void answered();
    void check_labels(const std::vector<Lock>& locks, const LockLabel& label);
    void hold(Lock lock, const Renewal& renewal);
    void give_up(Holding& holding);
    void note(const char* what);
    bool is_open() const noexcept { return service_.is_open() && !service_.closing(); }
    std::stop_token token() const { return stop_ ? stop_->get_token() : std::stop_token(); }

    SimService& service_;
    SimProcess& process_;
    Judge& judge_;
    const Plan& plan_;
    const int index_;
    Random luck_;
    int left_ = 12;
    bool stopped_ = false;
    bool dead_ = false;
    bool busy_ = false;
    int asked_ = 0, count_ = 0;  ///< The requested resources: the index of the first, and how many.
    std::vector<std::uint64_t> floors_;
    std::optional<std::stop_source> stop_;
    std::list<Holding> held_;
    std::optional<Election> election_;
    int election_service_ = 0;
    Reign* reign_ = nullptr;
    std::stop_token term_;
    std::stop_source observing_;
    MemberEvent<SeveralClient, &SeveralClient::step> step_{*this};
};

}  // namespace quorumlock::sim
