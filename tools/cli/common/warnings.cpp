#include "tools/cli/common/warnings.h"

#include <algorithm>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <quorumlock/observer.h>

#include "tools/cli/servers/uris.h"

namespace quorumlock::cli {

struct Warnings::State {
    explicit State(const Context& to) : context(to) {}

    /// The mutex is held.
    void print() {
        if (!shown || waiting.empty()) return;
        for (const std::string& text : std::exchange(waiting, {}))
            context.notice("warning: " + text);
    }

    const Context& context;
    std::mutex mutex;
    std::vector<std::string> waiting;
    bool shown = false;
};

Warnings::Warnings(const Context& context, Settings& settings, bool quiet)
    : state_(std::make_shared<State>(context)) {
    if (quiet) return;
    if (std::ranges::any_of(settings.nodes, [](auto& uri) { return uri.starts_with("memory:"); })) {
        state_->waiting.emplace_back(
            "memory: exists only in this process, so nobody else is kept out; to lock for real, "
            "name Redis servers");
    }
    // The command reports a loss in its own words. With an observer, on_warning gets none.
    if (!settings.service.observer) settings.service.observer = std::make_shared<Observer>();
    settings.service.on_warning =
        [state = state_, printed = warnings_about(settings.nodes)](std::string_view text) {
            if (std::ranges::count(printed, text) > 0) return;  // See Context::settings().
            const std::lock_guard guard(state->mutex);
            state->waiting.emplace_back(text);
            state->print();
        };
}

void Warnings::show() {
    const std::lock_guard guard(state_->mutex);
    state_->shown = true;
    state_->print();
}

}  // namespace quorumlock::cli
