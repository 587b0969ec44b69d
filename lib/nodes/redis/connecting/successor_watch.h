// A primary that replies NOREPLICAS may have a successor. Its IP address may lead new connections
// there, as that of a load balancer does, while the old ones stay open. So this class asks on a
// second connection which server has the address. The first connection stays meanwhile, because it
// can renew locks as soon as the replicas are back. Rule N16.
#pragma once

#include <memory>
#include <string>
#include <string_view>

#include "lib/env/env.h"
#include "lib/nodes/node_uri.h"
#include "lib/nodes/redis/connecting/other_addresses.h"

namespace quorumlock::nodes {

class SuccessorWatch {
  public:
    /// `found` is posted when the address leads to another primary. The references must outlive the
    /// watch.
    SuccessorWatch(const NodeUri& uri, env::Env& env, env::Task& found)
        : uri_(uri), env_(env), found_(found) {}
    ~SuccessorWatch() { stop(); }

    /// A connection is ready, to the server with this run_id, which is empty if it is not known.
    /// `limit` bounds each question.
    void start(std::string_view run_id, Nanos limit);
    /// The server has replied NOREPLICAS. Asks, unless the last question is too recent.
    void on_refusal();
    /// A lock is about to expire. Asks early if the server has been refusing writes.
    void before_expiry();
    /// No event follows.
    void stop();

  private:
    bool refuses_writes() const;
    void ask();
    void on_answer();

    const NodeUri& uri_;
    env::Env& env_;
    env::Task& found_;
    std::string run_id_;
    Nanos limit_{0};
    Instant first_refusal_{};
    Instant last_refusal_ = Instant::min();
    Instant last_question_ = Instant::min();
    Instant next_question_ = Instant::min();
    env::TaskOf<&SuccessorWatch::on_answer> answered_{*this};
    std::unique_ptr<OtherAddresses> question_;
};

}  // namespace quorumlock::nodes
