// Decides what becomes of a connection that the node has lost. Unless the server kills it, an
// ACQUIRE that is still on its way could run after its undo (rule N6). It has no clock and no I/O.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "lib/nodes/undo_list.h"
#include "lib/resp/reader.h"

namespace quorumlock::nodes {

class FormerConnection {
  public:
    /// The ready connection has ended. The arguments are from its ServerInfo.
    void on_lost(std::int64_t client_id, std::string_view run_id);
    /// A new connection leads to the process `run_id`. For `kill_former`, see Verdict. Returns the
    /// fate of the former connection, or nothing if CLIENT KILL must be sent for to_kill() first.
    std::optional<Former> settle(std::string_view run_id, bool behind_proxy, bool kill_former);
    /// Returns the fate of the former connection, or nothing if the attempt fails. Then the next
    /// attempt calls settle() again.
    std::optional<Former> on_kill_reply(const resp::Value& reply);
    /// The new connection is ready, so nothing is left to kill.
    void forget() noexcept;

    /// The id of the former connection. 0: none.
    std::int64_t to_kill() const noexcept { return to_kill_; }
    /// The warning for a server that has refused CLIENT KILL. It lasts until the next settle().
    const std::string& remark() const noexcept { return kill_note_; }

  private:
    std::int64_t to_kill_ = 0;
    std::string run_id_;       ///< The process on which that id is valid.
    bool unkillable_ = false;  ///< The former connection cannot be killed.
    std::string kill_note_;
};

}  // namespace quorumlock::nodes
