#include "lib/service/loop/context.h"

#include <algorithm>
#include <utility>

#include "lib/base/observer_check.h"
#include "lib/base/text.h"
#include "lib/service/loop/servers/availability.h"
#include "lib/service/loop/servers/servers.h"

namespace quorumlock::detail {

namespace {

std::vector<std::string> labels_of(const Context::Nodes& nodes) {
    std::vector<std::string> labels;
    labels.reserve(nodes.size());
    for (const auto& node : nodes) labels.push_back(node->label());
    return labels;
}

bool observer_takes_warnings(const ServiceOptions& options) {
    const auto check = observer_check.load();
    return options.observer && (check == nullptr || check(*options.observer));
}

}  // namespace

Context::Context(env::Env& env, env::Runner& runner, Front& front, Settings settings, Nodes nodes)
    : env_(env),
      runner_(runner),
      front_(front),
      settings_(with_nodes(std::move(settings), nodes)),
      nodes_(std::move(nodes)),
      labels_(labels_of(nodes_)),
      observations_(settings_.options.observer
                        ? std::make_unique<Observations>(settings_.options.observer, env, runner,
                                                         nodes_, settings_.options.prefix.size())
                        : nullptr),
      availability_(observations_ ? std::make_unique<Availability>(*this) : nullptr),
      servers_(std::make_unique<Servers>(settings_, labels_)),
      observer_takes_warnings_(observer_takes_warnings(settings_.options)) {}

Context::~Context() = default;

void Context::notice(std::string_view text) {
    constexpr std::size_t kMaxNotices = 256;  // Some texts quote a server, which may vary them.
    if (noticed_.size() >= kMaxNotices || std::ranges::count(noticed_, text) > 0) return;
    noticed_.emplace_back(text);
    if (voice == Voice::muted) return;
    if (observations_) observations_->add(text, NoticeEvent{});
    warn(text);
}

void Context::warn(std::string_view text, std::stop_token withdrawn) {
    if (withdrawn.stop_requested()) return env_.warn(text);
    if (const auto& take = settings_.options.on_warning) {
        if (voice != Voice::normal) return;
        runner_.call_back(env::new_task(
            [take, &env = env_, line = std::string(text), withdrawn = std::move(withdrawn)] {
                withdrawn.stop_requested() ? env.warn(line) : take(line);
            }));
    } else if (warns_on_stderr()) {
        env_.warn(text);
    }
}

bool Context::has_evicting_server() const {
    return std::ranges::any_of(nodes(),
                               [](const auto& node) { return node->status().has_evicted; });
}

void Context::warn_about_lock(std::string_view key, std::string_view what, LossKind kind) {
    if (observer_takes_warnings_ || !losses_.is_first(kind)) return;
    const std::string name(key.substr(settings_.options.prefix.size()));
    warn("the lock \"" + printable(name) + "\" " + std::string(what), lock_warnings_.get_token());
    if (settings_.options.on_warning) front_.on_warning_queued();
}

}  // namespace quorumlock::detail
