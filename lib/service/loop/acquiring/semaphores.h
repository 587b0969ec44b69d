// The semaphores that this service uses now. They and their entries in the table are reused. On the
// loop.
#pragma once

#include <map>
#include <string_view>
#include <utility>

#include "lib/base/pool.h"
#include "lib/service/loop/acquiring/semaphore.h"

namespace quorumlock::detail {

class Semaphores {
  public:
    Semaphores(Lines& lines, const Rounds& rounds, Semaphore::Events& events)
        : lines_(lines), rounds_(rounds), events_(events) {}

    Semaphore& find_or_make(std::string_view name, int slots) {
        if (const auto found = table_.find({name, slots}); found != table_.end())
            return *found->second;
        Listed& made = pool_.take(lines_, rounds_, events_);
        made.begin(name, slots);
        if (made.entry) {
            made.entry.key() = {made.name(), slots};
            table_.insert(std::move(made.entry));
        } else {
            table_.emplace(std::pair(made.name(), slots), &made);
        }
        return made;
    }

    void drop(Semaphore& semaphore) noexcept {
        auto& listed = static_cast<Listed&>(semaphore);
        listed.entry = table_.extract({semaphore.name(), semaphore.slots()});
        pool_.give_back(listed);
    }

  private:
    using Table = std::map<std::pair<std::string_view, int>, Semaphore*>;
    struct Listed final : Semaphore {
        using Semaphore::Semaphore;
        Table::node_type entry;  ///< Its entry while it is not in the table.
    };

    Lines& lines_;
    const Rounds& rounds_;
    Semaphore::Events& events_;
    Table table_;
    Pool<Listed> pool_;
};

}  // namespace quorumlock::detail
