// A name may move to another server while the former one keeps running, and keeps its connections.
// New clients would then use another server than old ones. So the name of a connected server is
// looked up again and again. Rule N16.
#pragma once

#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "lib/env/env.h"
#include "lib/nodes/node_uri.h"
#include "lib/nodes/redis/connecting/other_addresses.h"
#include "lib/nodes/redis/connecting/redis_session.h"

namespace quorumlock::nodes {

class NameWatch final : private env::LookupEvents {
  public:
    /// `moved` is posted when the name leads to another server. `limit` bounds the handshake with
    /// it. The references must outlive the watch.
    NameWatch(const NodeUri& uri, Nanos limit, env::Env& env, env::Task& moved)
        : uri_(uri), limit_(limit), env_(env), moved_(moved) {}
    ~NameWatch() { stop(); }

    /// `session` is connected to the server with this run_id, which is empty if it is not known.
    void start(const RedisSession& session, std::string_view run_id);
    /// No event follows.
    void stop();

  private:
    void wait();
    void look_up();
    void on_addresses(std::span<const std::string> addresses, const Cause& why) override;
    void on_others_known();

    const NodeUri& uri_;
    const Nanos limit_;
    env::Env& env_;
    env::Task& moved_;
    std::string address_, run_id_;
    std::vector<std::string> checked_;  ///< The name's addresses at the last check.
    int misses_ = 0;                    ///< Look-ups in a row that lacked address_.
    env::TimerOf<&NameWatch::look_up> alarm_{*this};
    env::TaskOf<&NameWatch::on_others_known> others_known_{*this};
    std::unique_ptr<env::Lookup> lookup_;
    std::unique_ptr<OtherAddresses> others_;
};

}  // namespace quorumlock::nodes
