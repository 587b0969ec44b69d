// The undos that have to wait before they are sent to one server: for a connection, until the
// server can execute them, or until it is time to repeat them. Rule N6.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include <quorumlock/time.h>
#include <quorumlock/token.h>

#include "lib/base/small_bytes.h"

namespace quorumlock::nodes {

/// How long and how often an undo has to be repeated.
struct UndoPlan {
    /// The lease has certainly ended by then; max(): not known yet.
    Instant until = Instant::max();
    /// When the node answered again. The repetitions count from then (rule N6, without CLIENT
    /// KILL).
    Instant answers_since{};
    bool unsure = false;     ///< The acquire may be applied after the undo, so repeat the undo.
    std::uint8_t times = 0;  ///< If unsure: how often the server has answered the undo.
    bool refused = false;    ///< The server has not executed it, and gets a pause.

    /// The server has answered the undo. Returns when to repeat it, if necessary. An unsure undo is
    /// sent 0, 1 s and ttl after the server answered again.
    std::optional<Instant> next_repetition(Nanos ttl) noexcept;
    /// Returns when the lease has certainly ended, if the commands before the undo on its
    /// connection were executed at `executed`. If unsure, the acquire may be applied until the last
    /// repetition.
    Instant end(Instant executed, Nanos ttl) const noexcept;
};

/// What is known about the former connections.
enum class Former : std::uint8_t {
    killed,    ///< No command of the last one can run any more.
    replaced,  ///< No command of any one can: the server is a new process.
    unsure,    ///< Commands of the last one may still run.
};

class UndoList {
  public:
    struct Undo {
        SmallBytes resource;
        Token token;
        Nanos ttl{0};
        UndoPlan plan;
        Instant due{};
    };

    std::size_t size() const noexcept { return undos_.size(); }
    bool empty() const noexcept { return undos_.empty(); }
    const std::vector<Undo>& all() const noexcept { return undos_; }
    /// `due` max(): when a connection is ready.
    void add(std::string_view resource, const Token& token, Nanos ttl, const UndoPlan& plan = {},
             Instant due = Instant::max());

    /// This acquire, repair or swap was sent on a connection that broke before the answer.
    void add_unanswered(const Token& token, Nanos ttl);
    /// Returns true if the last connection must be killed, because its commands may still be
    /// executed.
    bool needs_kill() const noexcept;
    /// A connection is ready. All undos become due and get an end. Only those whose token is in an
    /// unanswered request are repeated. If the last connection was killed, repetitions that an
    /// earlier connection requires keep their time.
    void on_ready(Instant now, Former former);
    /// Returns the plan for an undo whose acquire was sent on this connection or on an earlier one.
    UndoPlan plan_for(const Token& token, Instant now) const;
    /// If not, plan_for() returns the default plan.
    bool has_unanswered() const noexcept { return !unanswered_.empty(); }

    /// Ends the pause of a refused undo of this resource. Returns false if there is none.
    bool hasten(std::string_view resource) noexcept;
    /// Drops the undos whose lease has certainly ended.
    void drop_ended(Instant now);
    /// Passes the undos that are due to `f` and drops them. `f` must not add any.
    template <class F>
    void take_due(Instant now, F&& f) {
        for (const Undo& undo : undos_) {
            if (undo.due <= now) f(undo);
        }
        std::erase_if(undos_, [now](const Undo& undo) { return undo.due <= now; });
    }
    /// Drops the undos for which `take` returns true. It must not add any to this list.
    template <class F>
    void take_if(F&& take) {
        std::erase_if(undos_, take);
    }
    /// Returns when the next undo ends or, if connected, becomes due.
    std::optional<Instant> next_event(bool connected) const;

  private:
    /// An acquire that a broken connection has left unanswered.
    struct Unanswered {
        Token token;
        Nanos ttl;
        /// Until then it may be executed; max(): no connection has been ready since.
        Instant until;
    };

    std::vector<Undo> undos_;
    std::vector<Unanswered> unanswered_;
    Instant ready_since_{};
};

/// Returns when a lease of this ttl has certainly ended, if it was applied at `applied` or earlier.
/// A sixteenth and one second are for errors of the server's clock.
Instant lease_end(Instant applied, Nanos ttl) noexcept;

}  // namespace quorumlock::nodes
