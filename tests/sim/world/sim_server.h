// A Redis server and its machine. It reads what has arrived like a single-threaded server, has its
// own wall clock, and can be frozen, slow, down or restarted.
#pragma once

#include <cstdint>
#include <functional>
#include <initializer_list>
#include <string>
#include <utility>
#include <vector>

#include "tests/sim/redis/sim_redis.h"
#include "tests/sim/world/random.h"
#include "tests/sim/world/sim_acceptor.h"
#include "tests/sim/world/sim_link.h"
#include "tests/sim/world/sim_retrying_proxy.h"
#include "tests/sim/world/sim_world.h"

namespace quorumlock::sim {

/// Reports to the checkers what happens on all servers, in the middle of a command.
class ServerEvents {
  public:
    /// `link`: the connection that caused the change. Null if it is not one of ours.
    virtual void on_command(SimServer& server, Link* link, std::int64_t written,
                            const std::vector<std::string_view>& words) = 0;
    virtual void on_key_set(SimServer& server, Link* link, std::string_view key,
                            std::string_view value, WallMicros expires) = 0;
    virtual void on_key_loaded(SimServer& server, std::string_view key, std::string_view value) = 0;
    virtual void on_key_gone(SimServer& server, Link* link, std::string_view key,
                             std::string_view value, Gone why) = 0;
    virtual void on_restart(SimServer& /*server*/) {}
    /// The handshake of this connection was executed.
    virtual void on_handshake(Link& link) = 0;
    /// The server's clock was set forward, or now runs at another speed.
    virtual void on_clock_changed(SimServer& server, bool forward) = 0;

  protected:
    ~ServerEvents() = default;
};

/// What stands between the clients and a TLS server.
enum class Middlebox : std::uint8_t {
    none,
    ends_tls,  ///< A proxy does the handshakes and answers the knocks, also for a frozen server.
    inspects,  ///< A firewall swallows what is not TLS, and never closes such a connection.
};

struct ServerTraits {
    std::int64_t ppm = 0;
    WallMicros wall = 0;        ///< What its wall clock shows when the run begins.
    WallMicros uptime = 0;      ///< How long it has been up by then.
    Time service = 5 * kMicro;  ///< The time to process what has arrived at once.
    int database = 0;           ///< The database with the locks.
    Proxy proxy = Proxy::none;
    /// While the server is down, its proxy replies with errors. Otherwise it holds commands back.
    bool proxy_fails = false;
    Capacity capacity{};
    Middlebox middlebox = Middlebox::none;
    bool is_new = false;  ///< It has not served its probation (rule G11).
};

class SimServer final : private SimRedisEvents {
  public:
    SimServer(World& world, std::uint64_t seed, int index, const ServerTraits& traits,
              ServerEvents& events);

    int index() const noexcept { return index_; }
    std::string name() const { return "node " + std::to_string(index_); }
    SimRedis& redis() noexcept { return redis_; }
    WallMicros wall() const noexcept { return wall_at(world_.now()); }
    WallMicros wall_at(Time time) const noexcept { return clock_.at(time) / kMicro; }
    LocalClock& clock() noexcept { return clock_; }

    // ---- for links ----
    bool listens() const noexcept {
        return !process_down_ || traits_.proxy != Proxy::none || behind_retrying_proxy;
    }
    bool host_is_down() const noexcept { return host_down_; }
    /// Our connection that has this id now, or null.
    Link* link_of(ClientId id) noexcept;
    bool backlog_is_full() const noexcept { return acceptor_.is_full(); }
    /// The kernel has accepted a new connection.
    void connected(Link& link);
    /// Bytes or an end have arrived.
    void readable(Link& link);
    /// The connection is gone, and the server's program was not notified.
    void lost(Link& link);

    // ---- faults ----
    void freeze();
    void thaw();
    bool frozen() const noexcept { return frozen_ > 0; }
    /// Ends SimRedisState::pauses_writes, and executes the commands that have waited.
    void resume_writes();
    void set_service(Time service) noexcept { service_ = service; }
    Time service() const noexcept { return traits_.service; }
    /// The process ends. `host`: its machine goes down too, so clients are not notified.
    void crash(bool host);
    /// `saved`: starts with the data of the last save() instead.
    void start_again(bool keep_data, bool saved = false);
    /// Spares this process the probation, as `cluster up` does (rule G11).
    void serve_probation();
    /// The proxy turns to a promoted replica without the data.
    void fail_over() { redis_.fail_over(luck_.next(), wall()); }
    /// Runs `fault` once, between the next command of a round and the command before it.
    void before_next_vote(std::function<void()> fault) { before_vote_ = std::move(fault); }
    void save() { redis_.save(); }
    bool is_down() const noexcept { return process_down_; }
    void jump(std::int64_t micros);
    void set_rate(std::int64_t ppm);
    /// An administrator deletes all data.
    void flush_all();
    /// As a replica, it loads the data of its primary, which is empty.
    void sync();
    /// Whether some bytes that are under way now will take at least `time` to arrive.
    bool awaits_bytes_for(Time time) const;
    /// Closes connections on which nothing has arrived for `than`, except those of subscribers.
    /// This is the effect of the setting `timeout`.
    void end_idle(Time than);
    /// Notifies the clients that track this key as if it had changed.
    void touch(std::string_view key);
    void publish(std::string_view channel, std::string_view text);

    // ---- for people and other vendors' clients, without a link ----
    /// Executes a command for someone who knows the password. Returns the reply, or an empty text
    /// if the server is down.
    std::string execute(std::initializer_list<std::string_view> words);
    std::string execute(const std::vector<std::string_view>& words);

    bool behind_retrying_proxy = false;

  private:
    void on_command(ClientId by, const std::vector<std::string_view>& words) override;
    void on_key_set(std::string_view key, std::string_view value, WallMicros expires,
                    ClientId by) override;
    void on_key_loaded(std::string_view key, std::string_view value) override;
    void on_key_gone(std::string_view key, std::string_view value, Gone why, ClientId by) override;

    bool take_from_proxy(Link& link);
    void schedule();
    void serve();
    void serve_link(Link& link);
    void answer_knock(Link& link);
    bool feed(Link& link);
    void answer(Link& link);
    void close(Link& link, Ending ending);
    void send_pushes();
    void await_expiry();
    void expire();

    World& world_;
    const int index_;
    const ServerTraits traits_;
    ServerEvents& events_;
    LocalClock clock_;
    Random luck_;
    SimRedis redis_;
    Acceptor acceptor_{world_, traits_.capacity, [this](Link& link) { readable(link); }};
    RetryingProxy retrying_proxy_{world_, [this](Link& link) { return take_from_proxy(link); }};
    Time service_;
    Time busy_until_ = 0;
    int frozen_ = 0;
    bool process_down_ = false;
    bool host_down_ = false;
    bool may_have_closed_ = false;  ///< By CLIENT KILL or a restart.
    std::vector<Link*> ready_, serving_now_, links_;
    std::function<void()> before_vote_;
    Link* serving_ = nullptr;
    std::int64_t written_ = 0;
    MemberEvent<SimServer, &SimServer::serve> serve_{*this};
    MemberEvent<SimServer, &SimServer::expire> expire_{*this};
};

}  // namespace quorumlock::sim
