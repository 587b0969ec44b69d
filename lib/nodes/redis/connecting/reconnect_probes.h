// Further connections beside one that is silent. A client cannot tell a slow server from a
// connection that the network has swallowed. So it keeps the silent connection, opens probes beside
// it, and goes on with whichever works first. Rule N23.
//
// A look-up and an unanswered connect cost the server nothing, so they are repeated often. An
// address that has accepted a connection gets the next one only after seconds.
#pragma once

#include <list>
#include <memory>
#include <string>
#include <vector>

#include "lib/env/env.h"
#include "lib/nodes/node_uri.h"
#include "lib/nodes/redis/connecting/dialer.h"

namespace quorumlock::nodes {

class ReconnectProbes {
  public:
    class Events {
      public:
        /// How far the silent connection has come.
        virtual const Dialer& silent_dialer() const = 0;
        /// This probe has come further, and replaces it. No reply is due on the probe's stream.
        virtual void on_overtaken(std::unique_ptr<Dialer> probe) = 0;

      protected:
        ~Events() = default;
    };

    /// `limit` bounds each look-up and connect. The references must outlive this.
    ReconnectProbes(const NodeUri& uri, Nanos limit, env::Env& env, Events& events);
    ~ReconnectProbes();

    /// A new wait for the server begins, in an outage that has lasted since `began`.
    void reset(Instant began);
    /// The server at `address` has a connection of ours to work on.
    void note_accepted(const std::string& address);
    /// The server works on the silent connection, so the probes are not needed.
    void note_progress();
    /// The server has answered, but only after `delay`.
    void note_late_reply(Nanos delay);
    /// Until then, silence is most likely overload, which another connection would make worse.
    Instant overloaded_until() const noexcept { return overloaded_until_; }
    void forget_overload() noexcept { overloaded_until_ = Instant::min(); }
    /// The next probe may go to any address.
    void allow_any_address() noexcept { busy_addresses_.clear(); }
    /// Starts a probe, if there can be an address for it. `tls` may be null.
    void start(const std::shared_ptr<env::TlsServer>& tls);
    /// Closes all probes. No event follows.
    void stop();

  private:
    class ReconnectProbe;

    void spare_busy_addresses();
    void remove(const ReconnectProbe& probe);

    const NodeUri& uri_;
    const Nanos limit_;
    env::Env& env_;
    Events& events_;
    std::list<ReconnectProbe> probes_;
    std::vector<std::string> busy_addresses_;  ///< They get no probe before `spared_until_`.
    Instant spared_until_{};
    Instant overloaded_until_ = Instant::min();
    Instant began_{};
};

}  // namespace quorumlock::nodes
