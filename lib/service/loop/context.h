// What all parts of a service share on the loop: the nodes, the settings, the observer and the
// state. It calls none of these parts.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <stop_token>
#include <string>
#include <string_view>
#include <vector>

#include <quorumlock/node.h>

#include "lib/base/node_set.h"
#include "lib/env/env.h"
#include "lib/env/runner.h"
#include "lib/protocol/service_life.h"
#include "lib/service/loop/observations.h"
#include "lib/service/loss_kind.h"
#include "lib/service/settings.h"

namespace quorumlock::detail {

class Availability;
class Lease;
class Servers;
class ServiceState;

/// What the loop needs from the thread-safe part of the service.
class Front {
  public:
    /// New calls get `closed`. It is called before any lock is affected.
    virtual void on_closed() = 0;
    /// Says whether the closed service still renews the locks of running work.
    virtual void on_lingering(bool lingers) = 0;
    /// A block has ended before its release, which an exit of the process must now wait for.
    virtual void on_background_release() = 0;
    /// The nodes are closed. Call Closer::reply() when everything else is.
    virtual void on_nodes_closed() = 0;
    /// The lock is lost. Stops the tokens of Lock::lost().
    virtual void on_lost(Lease& lease) = 0;
    /// Returns true if the holder has such a token that on_lost() has yet to stop.
    virtual bool is_watched(const Lease& lease) = 0;
    /// A warning about a lock is on its way to on_warning.
    virtual void on_warning_queued() = 0;
    /// The lease gets a handle, which keeps the service alive.
    virtual void on_held(Lease& lease) = 0;
    /// Calls the password provider off the loop, and later Core::on_password().
    virtual void call_provider(std::size_t node, std::uint64_t call) = 0;
    /// For ServiceStats: the number of leases in use, and the memory of the loop's pools.
    virtual void on_leases(std::size_t live, std::size_t pooled_bytes) noexcept = 0;

  protected:
    ~Front() = default;
};

/// Which of the program's functions a service may still call. It only moves down this list.
enum class Voice : std::uint8_t {
    normal,
    /// Only the observer, for the queued events and those of the locks that a close ends (rule
    /// R13).
    silent,
    muted,  ///< No observer, on_warning or password provider.
};

class Context {
  public:
    using Nodes = std::vector<std::unique_ptr<nodes::Node>>;

    Context(env::Env& env, env::Runner& runner, Front& front, Settings settings, Nodes nodes);
    ~Context();

    env::Env& env() const noexcept { return env_; }
    Front& front() const noexcept { return front_; }
    const Settings& settings() const noexcept { return settings_; }
    const protocol::CallLimits& call_limits() const noexcept { return settings_.call_limits; }
    const Nodes& nodes() const noexcept { return nodes_; }
    nodes::Node& node(int i) const noexcept { return *nodes_[static_cast<std::size_t>(i)]; }
    /// See NodeStatus::has_evicted.
    bool has_evicting_server() const;
    int node_count() const noexcept { return static_cast<int>(nodes_.size()); }
    NodeSet all_nodes() const noexcept { return NodeSet::first(node_count()); }
    const std::vector<std::string>& labels() const noexcept { return labels_; }
    Servers& servers() const noexcept { return *servers_; }
    /// Null if there is no observer.
    Observations* observations() const noexcept { return observations_.get(); }
    /// Likewise.
    Availability* availability() const noexcept { return availability_.get(); }
    /// Sends a warning to the observer and to on_warning, and to stderr if neither takes it. Each
    /// text is sent once.
    void notice(std::string_view text);
    /// Returns true if the program takes warnings in no other way.
    bool warns_on_stderr() const noexcept {
        return !observer_takes_warnings_ && !settings_.options.on_warning;
    }
    /// Sends the service's first warning of this kind about a lock to on_warning, or else to
    /// stderr. Does nothing if the observer takes warnings, because that gets each loss as an
    /// event.
    void warn_about_lock(std::string_view key, std::string_view what, LossKind kind);
    /// Any thread. The program's logger may be gone, so those warnings go to stderr from now on,
    /// even if they are queued.
    void end_warnings_about_locks() noexcept { lock_warnings_.request_stop(); }
    void on_loss_told() noexcept { losses_.on_told(); }
    std::uint64_t random() const noexcept { return env_.random_u64(); }

    protocol::ServiceLife life;  ///< Only Core and Closer report events to it.
    Voice voice = Voice::normal;

  private:
    void warn(std::string_view text, std::stop_token withdrawn = {});

    env::Env& env_;
    env::Runner& runner_;
    Front& front_;
    const Settings settings_;
    const Nodes nodes_;
    const std::vector<std::string> labels_;
    std::unique_ptr<Observations> observations_;
    std::unique_ptr<Availability> availability_;
    std::unique_ptr<Servers> servers_;
    std::vector<std::string> noticed_;
    const bool observer_takes_warnings_;
    FirstLosses losses_;
    std::stop_source lock_warnings_;
};

}  // namespace quorumlock::detail
