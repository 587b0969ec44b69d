// While a lock is promised, a majority of the servers would keep any rival out until the promise
// ends, whether or not a rival comes: rules T3 and G5.
//
// A server covers a lock if it has a key that lasts long enough. A key that first came during a
// quarantine covers nothing until that is over, because a rival may still count a vote that the
// restart has lost.
//
// No client can know that a restart or a stranger has removed its key, so such a key counts until
// it would have expired. A server whose clock has broken assumption 1 counts for the promises of
// that time.
#pragma once

#include <array>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "tests/sim/checkers/verdict.h"
#include "tests/sim/plan/plan.h"

namespace quorumlock::sim {

/// In all calls, `lock` is an owner token. If several tokens share a key or replace each other
/// there, it is the key's name.
class Cover {
  public:
    Cover(World& world, const Plan& plan, std::vector<std::unique_ptr<SimServer>>& servers)
        : world_(world), plan_(plan), servers_(servers) {}

    void key_set(const SimServer& server, std::string_view lock, WallMicros expires);
    void key_loaded(const SimServer& server, std::string_view lock);
    void key_gone(const SimServer& server, std::string_view lock, bool released);

    void restarted(const SimServer& server);
    /// A service may take the servers for new: see marks.h.
    void waive_quarantines();
    /// The server's clock is set forward or too fast, until this time.
    void excuse_clock(int node, Time until);
    /// No service may end the server's last quarantine before this time.
    Time quarantine_end(int node) const { return hosts_.at(node).quarantine_end; }

    /// `any_key`: the promise may rest on keys that came during a quarantine.
    void demand(Verdict& verdict, std::string_view lock, Time until, bool any_key = false) const;

  private:
    struct Key {
        bool there = false;
        WallMicros expires = 0;
        WallMicros lost_expires = 0;  ///< The latest expiry of those that were not released.
        Time first_set = kNever;
        Time covers_from = 0;
    };
    struct Host {
        WallMicros started = 0;
        Time quarantine_end = 0;
        Time clock_wrong_until = -1;
    };
    Key& key_of(const SimServer& server, std::string_view lock);
    bool covers(const SimServer& server, const Key& key, Time until, bool any_key) const;

    World& world_;
    const Plan& plan_;
    std::vector<std::unique_ptr<SimServer>>& servers_;
    std::array<Host, kMostNodes> hosts_{};
    std::map<std::string, std::array<Key, kMostNodes>, std::less<>> keys_;
};

}  // namespace quorumlock::sim
