// The client's end of a connection, with the guarantees of lib/env: bytes leave once per turn, sent
// bytes are counted, and there are no events after the end.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "lib/base/cause_parts.h"
#include "lib/env/env.h"
#include "tests/sim/world/clock.h"

namespace quorumlock::sim {

class Link;
class SimProcess;

class SimStream final : public env::Stream {
  public:
    SimStream(SimProcess& process, env::StreamEvents& events);
    ~SimStream() override;
    void start(const env::Endpoint& to);

    void write(std::string_view bytes) override;
    std::uint64_t accepted() const noexcept override { return accepted_; }
    std::uint64_t sent() const noexcept override { return sent_; }

    // ---- in a turn of the process ----
    void flush();
    void accepted_by_kernel() { events_.on_accepted(); }
    void opened();
    void received(std::string_view bytes);
    void closed(const char* why, FailureCode failure);

    /// The process has died. Its kernel closes the connection, and the program is not notified.
    void cut_off();

  private:
    /// The bytes up to `end` (counted like accepted_) were written at this time of the process's
    /// clock.
    struct Written {
        std::uint64_t end;
        std::int64_t at;
    };

    void note_ask(std::int64_t now);

    SimProcess& process_;
    env::StreamEvents& events_;
    Link* link_ = nullptr;
    bool open_ = false;
    bool dirty_ = false;
    std::string buffer_;
    std::vector<Written> written_;
    /// Set while the stream has sent an ask and received nothing since. `since` is by the process's
    /// clock, and `stolen` is the time stolen from the process by then.
    struct Unheard {
        std::int64_t since;
        Time stolen;
    };
    std::optional<Unheard> unheard_;
    std::size_t asks_ = 0;
    std::uint64_t accepted_ = 0;
    std::uint64_t sent_ = 0;
};

}  // namespace quorumlock::sim
