// Decides when a key that a holder has put back counts as a vote again. The key may have been
// missing because the lock was broken, or because another client has held it meanwhile. So the
// other nodes must confirm the lock first, in a round that began after the key was back. No I/O.
// Rule H4.
#pragma once

#include <utility>

#include "lib/base/node_set.h"

namespace quorumlock::protocol {

class ReturnedKeys {
  public:
    /// Returns true if the key on this node must not count.
    bool unproven(int node) const noexcept { return unproven_.has(node); }
    /// Returns true if a successful round would turn a key into a vote.
    bool await_round() const noexcept { return !present_.empty(); }

    /// A REPAIR is about to be sent.
    void on_repair(int node) noexcept {
        accept(node);
        unproven_.add(node);
    }
    /// The node has the key. Returns true if that calls for a round.
    bool on_present(int node) noexcept {
        if (!unproven_.has(node) || present_.has(node)) return false;
        present_.add(node);
        return true;
    }
    void on_round() noexcept { proving_ = present_; }
    /// Returns the nodes whose keys are votes from now on.
    NodeSet on_success() noexcept {
        unproven_ = unproven_.minus(proving_);
        present_ = present_.minus(proving_);
        return std::exchange(proving_, {});
    }
    /// The key is a vote without a round.
    void accept(int node) noexcept {
        unproven_.remove(node);
        present_.remove(node);
        proving_.remove(node);
    }

  private:
    // Each is a subset of the one before.
    NodeSet unproven_;
    NodeSet present_;
    NodeSet proving_;
};

}  // namespace quorumlock::protocol
