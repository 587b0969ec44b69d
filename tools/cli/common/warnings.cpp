#include "tools/cli/common/warnings.h"

#include <algorithm>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <quorumlock/observer.h>
#include <quorumlock/telemetry/logging.h>

#include "tools/cli/servers/uris.h"

namespace quorumlock::cli {

struct Warnings::State {
    explicit State(const Context& to) : context(to) {}

    /// The mutex is held.
    void print() {
        if (!shown || waiting.empty()) return;
        for (const std::string& text : std::exchange(waiting, {})) context.notice(text);
    }
    void add(std::string line) {
        const std::lock_guard guard(mutex);
        waiting.push_back(std::move(line));
        print();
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
            "warning: memory: exists only in this process, so nobody else is kept out; to lock for "
            "real, name Redis servers");
    }
    // The command reports a loss in its own words. With an observer, on_warning gets none.
    if (!settings.service.observer) settings.service.observer = std::make_shared<Observer>();
    settings.service.on_warning =
        [state = state_, printed = warnings_about(settings.nodes)](std::string_view text) {
            if (std::ranges::count(printed, text) > 0) return;  // See Context::settings().
            state->add("warning: " + std::string(text));
        };
}

void Warnings::add_server_states(Settings& settings) {
    struct Lines final : Observer {
        void on_node_state(const NodeStateEvent& event) override {
            LoggingObserver([&](LogLevel, std::string_view line) {
                state->add((event.ready ? "" : "warning: ") + std::string(line));
            }).on_node_state(event);
        }
        std::shared_ptr<State> state;
    };
    const auto lines = std::make_shared<Lines>();
    lines->state = state_;
    settings.service.observer = std::make_shared<Observers>(
        std::vector<std::shared_ptr<Observer>>{settings.service.observer, lines});
}

void Warnings::show() {
    const std::lock_guard guard(state_->mutex);
    state_->shown = true;
    state_->print();
}

}  // namespace quorumlock::cli
