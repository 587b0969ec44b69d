// A TCP connection between a client process and a server, or the attempt to make one, with its
// faults. The client's end is a SimStream, and the server's a SimServer.
#pragma once

#include <cstdint>
#include <string>

#include "lib/base/cause_parts.h"
#include "tests/sim/redis/sim_redis.h"
#include "tests/sim/world/sim_pipe.h"
#include "tests/sim/world/sim_world.h"

namespace quorumlock::sim {

class Network;
class SimProcess;
class SimServer;
class SimStream;

enum class Way : std::uint8_t { up, down };  ///< to the server, to the client

/// Something that has arrived for a process, which gets it in its next turn.
class Input {
  public:
    virtual void deliver() = 0;
    bool queued = false;

  protected:
    ~Input() = default;
};

class Link final : public Input {
  public:
    /// `server`: null if nobody has this address. `unresponsive`: then the connection is not even
    /// refused.
    Link(Network& network, SimProcess& process, SimServer* server, std::uint32_t number,
         SimStream& stream, bool unresponsive);
    Link(const Link&) = delete;
    Link& operator=(const Link&) = delete;

    SimProcess& process() noexcept { return process_; }
    SimServer* server() noexcept { return server_; }
    std::uint32_t number() const noexcept { return number_; }
    int node() const noexcept;

    // ---- the client's kernel ----
    /// How many more bytes it accepts.
    std::size_t room() const noexcept;
    /// How many of `size` bytes it accepts at once. `round`: they begin with a command of a round.
    std::size_t takes(std::size_t size, bool round);
    void send(std::string_view bytes, std::int64_t written);
    /// The program closes its end. What was sent before is still delivered.
    void client_closes();
    /// Called in a turn of the process. Delivers everything that has arrived.
    void deliver() override;
    bool has_client() const noexcept { return stream_ != nullptr; }
    /// The client has more to send than there is room for.
    void starve() noexcept { starved_ = true; }

    // ---- the server's side ----
    enum class Peer : std::uint8_t {
        none,
        backlog,  ///< connected by the kernel, not yet accepted by the server
        talking,
        gone,
    };
    Peer peer() const noexcept { return peer_; }
    void accepted(ClientId id) noexcept {
        peer_ = Peer::talking;
        client_id = id;
    }
    /// The server has done its part of the TLS handshake.
    void end_handshake();
    Pipe& up() noexcept { return up_; }
    void reply(std::string_view bytes);
    /// The server has closed its end.
    void server_closes(Ending ending);
    /// The server's machine has lost power. The client notices only when it sends something.
    void forget_server() noexcept {
        peer_ = Peer::gone;
        up_.lose_arrived();
    }
    /// The server has read bytes, so there is room again.
    void drained();

    // ---- faults ----
    /// The connection breaks for both ends. What has not arrived is lost.
    void break_now();
    /// The connection breaks for the client. What the client has sent still arrives, delayed by
    /// `later`.
    void break_for_client(Time later);
    /// Cancels the planned faults that have not happened yet.
    void spare() noexcept {
        cut_request = cut_reply = false;
        cut_client = 0;
        spoil = 0;
    }
    /// Nothing passes any more, and neither end is notified.
    void go_dead();
    bool is_dead() const noexcept { return dead_; }
    /// Whether what is sent now has to wait for much that is still under way.
    bool clogged(Time now) const noexcept;
    /// When everything sent so far has arrived. May be in the past.
    Time all_arrived_at() const noexcept { return up_.last_at(); }

    ClientId client_id = 0;
    bool queued_at_server = false;
    bool uses_tls = false;  ///< The stream opens only after end_handshake(). Nothing is encrypted.
    /// It goes to a TLS port, but its bytes don't pass through TLS. A knock is like this.
    bool bypasses_tls = false;
    bool awaits_handshake = false;
    Time opened_at = 0;           ///< When the client began its handshake.
    Time first_reply_took = 0;    ///< From then until the client read a whole line. 0: not yet.
    Time last_read = 0;           ///< When the server last read from it.
    int service = 0;              ///< The service of its process that made it.
    int scripts = 0;              ///< Scripts loaded so far.
    bool handshake_done = false;  ///< The handshake was executed.
    /// The last handshake got BUSY or LOADING.
    bool handshake_refused = false;
    /// The number of commands of rounds that the server has read, without releases.
    std::size_t asks = 0;
    bool subscribes = false;  ///< It is subscribed to the server's notifications.
    /// Fault: the connection breaks, and the reply to the next command of a round, or the next
    /// notification, is lost.
    bool cut_reply = false;
    /// Fault: the connection breaks, and the next command of a round is lost.
    bool cut_request = false;
    /// Fault: the next command of a round breaks the connection for the client. What is under way
    /// arrives later by this time. 0: no such fault.
    Time cut_client = 0;
    bool cut_short = false;  ///< The client's kernel accepts only a part of that command.
    std::uint8_t spoil = 0;  ///< Fault: the next reply is replaced by this garbage (1..8).
    static constexpr std::uint8_t kOddError = 9;  ///< For `spoil`: an unspecific error instead.
    /// A command of a round was sent, and nothing has been received since.
    bool round_open = false;

  private:
    enum class State : std::uint8_t { opening, open, closed };

    void on_opening();
    void on_up();
    void on_down();
    void on_gave_up();
    bool passes(Way way);
    void schedule_up();
    void schedule_down();
    void stuck(Event& event);
    void push(Pipe& pipe, Way way, std::string_view bytes, std::int64_t written);
    void notify_client();
    void close_client(const char* why, FailureCode failure);

    Network& network_;
    SimProcess& process_;
    SimServer* const server_;
    const std::uint32_t number_;
    SimStream* stream_;
    State state_ = State::opening;
    Peer peer_ = Peer::none;
    bool unresponsive_;
    bool half_reset_ = false;
    bool dead_ = false;
    bool opened_ = false;    ///< The client does not know yet.
    bool refused_ = false;   ///< Likewise. The connection has then ended.
    bool starved_ = false;   ///< The client waits for room.
    bool accepted_ = false;  ///< Like opened_, but the TLS handshake is still to come.
    bool syn_arrived_ = false;
    const char* gave_up_ = nullptr;  ///< Why the client's kernel has closed it.
    Time retransmit_ = 0;
    Pipe up_, down_;
    MemberEvent<Link, &Link::on_opening> opening_{*this};
    MemberEvent<Link, &Link::on_up> up_event_{*this};
    MemberEvent<Link, &Link::on_down> down_event_{*this};
    MemberEvent<Link, &Link::on_gave_up> give_up_{*this};
};

}  // namespace quorumlock::sim
