// A node's copy of its server's mark. While the connection lasts, it decides when the node reads
// the mark again, and what it writes there. It has no clock and no I/O. Rules G10 to G12.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include <quorumlock/server_identity.h>
#include <quorumlock/time.h>

#include "lib/protocol/server_mark.h"

namespace quorumlock::nodes {

/// `at`: the mark's date by the client's clock. Null if the mark shows no loss.
std::optional<ServerLoss> loss_in(const protocol::ServerMark& mark, Instant at);

class KeptMark {
  public:
    static constexpr Nanos kBetweenReads = std::chrono::seconds(1);

    /// Empty: the server gets no mark.
    const std::string& key() const noexcept { return key_; }
    /// Returns true if the key has changed.
    bool set_key(std::string key);
    /// Empty if the mark cannot be used.
    const std::optional<protocol::OwnMark>& own() const noexcept { return own_; }

    /// The server has got the node's vote. `stored`: the text that it had last.
    void on_admitted(std::optional<protocol::ServerMark> mark, std::string stored, Instant now);
    /// A cluster member has got its first slots. Its clients have been using it, so it is open.
    void open(protocol::ServerData server, Nanos server_now);
    /// A holder's key is missing, or another owner has it. Returns true if the mark does not say
    /// yet that a lock was lost.
    bool note_lost_lock();

    /// Returns true if the node must call exchange() every kBetweenReads.
    bool is_watched(bool is_quarantined, Instant now) const noexcept;
    /// Returns true if FLUSHALL or an eviction may have removed the mark since it was read.
    bool is_old(Instant now) const noexcept;
    /// The command that reads the mark, and adds what this client knows. Empty: none may be sent.
    std::string exchange(bool is_quarantined, Instant now);

    struct News {
        bool has_changed = false;  ///< Another client has changed what own() says of a loss.
        bool repeats = false;      ///< Call exchange() at once.
    };
    News on_reply(std::string_view stored);
    /// `is_forbidden`: another try would fail too.
    void on_error(bool is_forbidden) noexcept;

  private:
    std::string wanted() const;

    std::string key_;
    std::optional<protocol::OwnMark> own_;
    std::string stored_;
    Instant admitted_at_{}, asked_at_{};
    int conflicts_ = 0;
    bool is_asking_ = false, is_forbidden_ = false;
    bool has_new_key_ = false;  ///< Since the open command was sent.
};

}  // namespace quorumlock::nodes
