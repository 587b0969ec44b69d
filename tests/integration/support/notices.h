// Collects the notices of a service.
#pragma once

#include <mutex>
#include <string>
#include <vector>

#include <quorumlock/observer.h>

namespace quorumlock::testing {

class Notices final : public Observer {
  public:
    void on_notice(const NoticeEvent& event) override {
        const std::lock_guard guard(mutex_);
        lines_.emplace_back(event.resource);
    }
    /// All notices that contain `text`.
    std::vector<std::string> with(const std::string& text = {}) const {
        const std::lock_guard guard(mutex_);
        std::vector<std::string> found;
        for (const auto& line : lines_) {
            if (line.find(text) != line.npos) found.push_back(line);
        }
        return found;
    }

  private:
    mutable std::mutex mutex_;
    std::vector<std::string> lines_;
};

}  // namespace quorumlock::testing
