// Further connections beside one that is silent. A client cannot tell a slow server from a
// connection that the network has swallowed. So it keeps the silent connection, opens probes beside
// it, and goes on with whichever works first. Rule N23.
#pragma once

#include <list>
#include <memory>
#include <string>

#include "lib/env/env.h"
#include "lib/nodes/node_uri.h"
#include "lib/nodes/redis/connecting/dialer.h"
#include "lib/nodes/redis/connecting/reconnect_pacer.h"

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
    ReconnectProbes(const NodeUri& uri, Nanos limit, env::Env& env, ReconnectPacer& pacer,
                    Events& events);
    ~ReconnectProbes();

    /// The server at `address` has a connection of ours to work on, which `by` has opened.
    void note_accepted(const std::string& address, const Dialer& by);
    void note_knock_answered();
    /// The server works on the silent connection, so the probes are not needed.
    void note_progress();
    /// Starts a probe, if the pacer leaves an address for it. `tls` may be null.
    void start(const std::shared_ptr<env::TlsServer>& tls, bool knocks_first);
    /// Closes all probes. No event follows.
    void stop();

  private:
    class ReconnectProbe;

    void remove(const ReconnectProbe& probe);

    const NodeUri& uri_;
    const Nanos limit_;
    env::Env& env_;
    ReconnectPacer& pacer_;
    Events& events_;
    std::list<ReconnectProbe> probes_;
};

}  // namespace quorumlock::nodes
