// The loop for users' own kinds of nodes: nodes::Loop on top of Env and Runner.
#pragma once

#include <memory>
#include <mutex>
#include <optional>
#include <utility>
#include <vector>

#include <quorumlock/error.h>
#include <quorumlock/node.h>
#include <quorumlock/node_loop.h>

#include "lib/base/list.h"
#include "lib/env/env.h"
#include "lib/env/runner.h"

namespace quorumlock::detail {

/// Appends a node from each factory. Returns an error if a factory made none.
std::optional<Error> make_own_nodes(const std::vector<nodes::NodeFactory>& factories,
                                    const std::shared_ptr<nodes::Loop>& loop,
                                    std::vector<std::unique_ptr<nodes::Node>>& nodes);

class NodeLoop final : public nodes::Loop, public std::enable_shared_from_this<NodeLoop> {
  public:
    /// `kept`: the same env, if now() is to go on after the service has ended.
    NodeLoop(env::Env& env, env::Runner& runner, std::shared_ptr<env::Env> kept = nullptr)
        : kept_(std::move(kept)), env_(env), runner_(runner) {}
    ~NodeLoop() override;

    Instant now() const noexcept override { return ended_ && kept_ == nullptr ? end_ : env_.now(); }
    void post(std::function<void()> f) override;
    void after(Nanos delay, std::function<void()> f) override;

    /// Accepts nothing new. What was accepted before still runs. Call it on the loop, which may end
    /// after that.
    void close();
    /// Runs nothing any more, because the nodes are about to be destroyed. Call it when nothing
    /// runs on the loop.
    void end();

  private:
    struct Later;

    const std::shared_ptr<env::Env> kept_;
    // Both are valid until end(). After that, only env_ is used, and only if kept_ is set.
    env::Env& env_;
    env::Runner& runner_;
    bool ended_ = false;
    Instant end_{};
    List<Later> later_;
    std::mutex mutex_;  // guards closed_, so that a post is finished before close(), or dropped
    bool closed_ = false;
};

}  // namespace quorumlock::detail
