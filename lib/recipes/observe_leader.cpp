#include <quorumlock/election.h>

#include <chrono>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "lib/base/refusal.h"
#include "lib/base/text.h"
#include "lib/recipes/cancellation.h"
#include "lib/service/handles/service_ref.h"

namespace quorumlock {

namespace {

class LeaderWatch : public std::enable_shared_from_this<LeaderWatch> {
  public:
    LeaderWatch(const detail::ServiceRef& service, std::string_view name,
                std::optional<std::string_view> known, const std::stop_token& stop)
        : service_(service),
          name_(name),
          known_(known),
          cancellation_(stop),
          answer_(service.open<Inspection>()) {}

    Operation<Inspection> start() {
        Operation<Inspection> change = cancellation_.tie(answer_.handle());
        if (known_) refusals_.on_accepted();
        poll_after(Nanos{0});
        return change;
    }

  private:
    static constexpr Nanos kPollInterval = std::chrono::milliseconds(500);

    void poll_after(Nanos delay) {
        service_.inspect_after(name_, delay)
            .then([self = shared_from_this()](Result<Inspection> seen) {
                self->on_seen(std::move(seen));
            });
    }

    void on_seen(Result<Inspection> seen) {
        if (!seen) return answer_.complete(std::move(seen));
        if (cancellation_.token().stop_requested())
            return answer_.complete(
                Error(Errc::cancelled, "the wait for a change of the leader was cancelled"));
        // The caller passes it back as text, and another library's token may be any bytes.
        seen->holder = printable(std::move(seen->holder));
        int silent = 0;
        std::vector<NodeReport> refusing;
        for (const NodeInspection& node : seen->nodes) {
            silent += node.answered ? 0 : 1;
            if (node.kind == CauseClass::rejected)
                refusing.push_back(
                    {node.node, NodeVote::failed, node.cause, node.kind, node.parts});
        }
        // Report that nobody leads only if the silent nodes could not complete a majority
        // (rule Y2).
        const bool certain = !seen->holder.empty() || seen->votes + silent < service_.quorum();
        if (certain && seen->check() && seen->holder != known_)
            return answer_.complete(std::move(seen));
        // Fail if the servers keep refusing us, or a wrong password would poll forever (rule A11).
        if (service_.node_count() - std::ssize(refusing) < service_.quorum() &&
            refusals_.on_refused(Instant{}, service_.now())) {
            return answer_.complete(Error(Errc::rejected_by_server,
                                          "the servers refuse this client", std::move(refusing)));
        }
        poll_after(kPollInterval);
    }

    const detail::ServiceRef service_;
    const std::string name_;
    const std::optional<std::string> known_;
    RefusalWatch refusals_;
    detail::Cancellation cancellation_;
    detail::OpenOperation<Inspection> answer_;
};

}  // namespace

Operation<Inspection> observe_leader(LockService& locks, std::string_view name,
                                     std::optional<std::string_view> known, std::stop_token stop) {
    const detail::ServiceRef service(locks);
    if (!service || service.forked()) return locks.inspect(name);  // It returns the error.
    return std::make_shared<LeaderWatch>(service, name, known, stop)->start();
}

}  // namespace quorumlock
