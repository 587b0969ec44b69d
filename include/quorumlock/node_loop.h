// The event loop of a service, for your own kind of node.
//
//   ServiceOptions options;
//   options.nodes = {[](auto loop) { return std::make_unique<MyNode>(loop); }};
#pragma once

#include <functional>
#include <memory>

#include <quorumlock/time.h>

namespace quorumlock::nodes {

class Node;

/// A node's methods are called on this loop, one at a time. If your node has threads of its own,
/// they return to the loop by post(). You may keep the pointer for as long as you like.
class Loop {
  public:
    virtual ~Loop() = default;

    /// Returns the time. In tests this may be a virtual clock, so don't use another one. Call it on
    /// the loop or in the constructor of the node. The clock stops when the service ends.
    virtual Instant now() const noexcept = 0;

    /// Calls f on the loop, later, never during this call. Functions posted by one thread run in
    /// order. f must not throw or block. Once the service has closed its nodes, f is dropped. Any
    /// thread. Does not block.
    virtual void post(std::function<void()> f) = 0;

    /// Calls f on the loop after `delay` (0 or more). You cannot cancel it, so let f check whether
    /// it still has something to do. Otherwise like post(). Call it on the loop.
    virtual void after(Nanos delay, std::function<void()> f) = 0;
};

/// Makes one node for one service. LockService::open() calls it once. The node is destroyed with
/// the service, on any thread. Nothing that it has posted runs then or later.
using NodeFactory = std::function<std::unique_ptr<Node>(std::shared_ptr<Loop> loop)>;

}  // namespace quorumlock::nodes
