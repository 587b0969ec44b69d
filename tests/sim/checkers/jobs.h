// Each run and each skip of a job agrees with this model of docs/guides/run-once.md:
//
// - For each run key, and for the callers without one, only the last run that counts covers
// callers.
// - Without a key it covers five sixths of its own period from its invocation. With a key it covers
//   a period from its end.
// - A caller skips if and only if it is covered, and does not ask to run `again`.
// - It decides only after a majority of the servers has read the records.
//
// docs/limits.md states the one excuse: a skip if the right clocks cannot outvote a clock that was
// set back. Calls must not overlap. Ticks judges those that do.
#pragma once

#include <cstddef>
#include <map>
#include <set>
#include <string>
#include <string_view>

#include "tests/sim/checkers/verdict.h"
#include "tests/sim/world/sim_server.h"

namespace quorumlock::sim {

class Jobs {
  public:
    struct Call {
        int number = 0;  ///< Its exit code, which identifies its records.
        Time invoked = 0;
        Time period = 0;
        std::string key;
        bool again = false;
    };

    /// `odd_clocks`: the machines' wall clocks are wrong, so they cannot break a tie.
    Jobs(Verdict& verdict, std::size_t servers, bool odd_clocks)
        : verdict_(verdict), quorum_(servers / 2 + 1), odd_clocks_(odd_clocks) {}

    void invoked(const Call& call);
    /// This server executes the caller's read of a record.
    void read(SimServer& server, std::string_view record, Time now);
    void decided(bool runs, Time now);
    /// The run has ended, and counts.
    void counted(Time now);

  private:
    struct Cover {
        Time invoked = 0;
        Time end = 0;
        std::int64_t started_ms = 0;  ///< By the runner's clock, as its record shows.
        std::set<int> with_record{};  ///< The servers that have shown this run to the caller.
        std::set<int> behind{};       ///< Those of them by whose wrong clocks it covers the caller.
    };

    bool wrong_clock_decides() const;
    void report(const char* what);

    Verdict& verdict_;
    const std::size_t quorum_;
    const bool odd_clocks_;
    /// The runs that have counted, by run key and number.
    std::map<std::string, std::map<int, Cover>> covers_;
    Call call_;
    std::set<int> replied_;
};

}  // namespace quorumlock::sim
