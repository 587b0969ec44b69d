#include "lib/env/secrets.h"

#include "lib/base/wipe.h"

namespace quorumlock::env {

Secrets::~Secrets() {
    for (auto& [source, entry] : entries_) wipe(entry.value);
}

void Secrets::remember(const std::string& source, std::string_view value) {
    const auto known = entries_.find(source);
    if (known != entries_.end() && known->second.value == value)
        return known->second.why_stale.clear();
    Entry fresh{std::string(value), {}};  // If memory runs out, the former value stays.
    std::swap(entries_[source], fresh);
    wipe(fresh.value);
}

const std::string* Secrets::last(const std::string& source) const {
    const auto found = entries_.find(source);
    return found != entries_.end() ? &found->second.value : nullptr;
}

const std::string* Secrets::recall(const std::string& source, std::string_view why) {
    const auto found = entries_.find(source);
    if (found == entries_.end()) return nullptr;
    found->second.why_stale = why;
    if (warn_) warn_(std::string(why) + "; new connections use what was last read from there");
    return &found->second.value;
}

std::string_view Secrets::why_stale(const std::string& source) const {
    const auto found = entries_.find(source);
    return found != entries_.end() ? found->second.why_stale : std::string_view();
}

void Secrets::warn_once(const std::string& source, std::string_view text) {
    const auto found = entries_.find(source);
    if (found != entries_.end() && warn_ && !std::exchange(found->second.warned, true)) warn_(text);
}

}  // namespace quorumlock::env
