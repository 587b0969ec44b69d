#include "tools/cli/bench/start.h"

#include <algorithm>
#include <atomic>
#include <chrono>
#include <format>
#include <optional>
#include <string>
#include <system_error>

#include "lib/protocol/quorum.h"
#include "tools/cli/bench/plan.h"
#include "tools/cli/bench/progress.h"
#include "tools/cli/bench/words.h"
#include "tools/cli/common/output.h"
#include "tools/cli/verbs.h"

namespace quorumlock::cli {

namespace {

constexpr std::int64_t kBetweenLooks = 20'000'000;

bool is_quarantined(const NodeInfo& node) { return node.quarantined > Nanos{0}; }

/// Without a quorum at its end, the wait would only delay the error.
bool has_quarantine_to_await(const std::vector<NodeInfo>& nodes) {
    const auto will_vote = [](const NodeInfo& node) { return node.ready || is_quarantined(node); };
    return std::ranges::any_of(nodes, is_quarantined) &&
           std::ranges::count_if(nodes, will_vote) >=
               protocol::quorum(static_cast<int>(nodes.size()));
}

/// A notice at the start of the wait and whenever it gets longer, and a countdown on a terminal.
class QuarantineDisplay {
  public:
    explicit QuarantineDisplay(const Context& context) : context_(context) {}

    void update(const std::vector<NodeInfo>& nodes) {
        const Nanos left = std::ranges::max(nodes, {}, &NodeInfo::quarantined).quarantined;
        seconds_left_ =
            static_cast<std::uint64_t>(std::chrono::ceil<std::chrono::seconds>(left).count());
        const Instant end = BootClock::now() + left;
        if (end <= announced_end_ + kNoticeable) return;
        announced_end_ = end;
        std::vector<std::string> names;
        for (const NodeInfo& node : nodes) {
            if (is_quarantined(node)) names.push_back(one_line(node.node));
        }
        countdown_.reset();  // The notice needs its line.
        context_.notice(std::format(
            "waiting {} s for the quarantine of {} to end, because a quarantined server cannot be "
            "measured; see quorumlock nodes",
            seconds_left_.load(), list_text(names)));
        try {
            countdown_.emplace(seconds_left_, "s left");
        } catch (const std::system_error&) {
            countdown_.reset();  // The run reports that it cannot start threads.
        }
    }

  private:
    static constexpr Nanos kNoticeable = std::chrono::seconds(2);

    const Context& context_;
    Instant announced_end_ = Instant::min();
    std::atomic<std::uint64_t> seconds_left_{0};
    std::optional<Progress> countdown_;
};

Result<std::vector<NodeInfo>> wait_for_votes(const Context& context, LockService& service,
                                             const ServerWatch& servers, const BenchWindow& window,
                                             bool quiet) {
    QuarantineDisplay display(context);
    for (;;) {
        // nodes() does not wait for a minority, whose handshakes may still show a quarantine.
        const bool was_connecting = servers.connecting > 0;
        auto nodes = service.nodes().get();
        if (!nodes || window.is_over(bench_now())) return nodes;
        if (!was_connecting) {
            if (!has_quarantine_to_await(*nodes)) return nodes;
            if (!quiet) display.update(*nodes);
        } else if (servers.connecting == 0) {
            continue;
        }
        window.wait_until(bench_now() + kBetweenLooks);
    }
}

}  // namespace

Result<std::vector<NodeInfo>> await_servers(const Context& context, LockService& service,
                                            const ServerWatch& servers, const BenchWindow& window,
                                            bool quiet) {
    auto nodes = wait_for_votes(context, service, servers, window, quiet);
    if (!nodes) return nodes;
    if (auto enough = need_quorum(*nodes); !enough) return std::move(enough).error();
    for (const NodeInfo& node : *nodes) {
        if (node.ready || quiet || window.is_over(bench_now())) continue;
        context.notice(std::format("warning: the run begins without {}: {}", one_line(node.node),
                                   one_line(node.cause)));
    }
    return nodes;
}

}  // namespace quorumlock::cli
