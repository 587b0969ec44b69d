// Lets a close say which locks may stay on a server. Our Redis nodes implement it.
#pragma once

#include <set>
#include <string>

namespace quorumlock::nodes {

class NamedUndos {
  public:
    /// Adds the keys of the releases that Node::pending_undos() counts.
    virtual void add_undo_keys(std::set<std::string>& keys) = 0;

  protected:
    ~NamedUndos() = default;
};

}  // namespace quorumlock::nodes
