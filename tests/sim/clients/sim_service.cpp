#include "tests/sim/clients/sim_service.h"

#include <algorithm>
#include <memory>

#include "lib/base/check.h"
#include "lib/base/text.h"
#include "lib/env/secrets.h"
#include "lib/nodes/node_uri.h"
#include "lib/nodes/redis/redis_commands.h"
#include "lib/protocol/server_mark.h"
#include "lib/service/handles/service_ref.h"
#include "lib/service/loop/servers/servers.h"
#include "tests/sim/checkers/invariants.h"

namespace quorumlock::sim {

std::string password_file(std::size_t node) { return "/secrets/node" + std::to_string(node); }
std::string password_variable(std::size_t node) { return "NODE" + std::to_string(node); }
std::string password(std::size_t node, bool changed) {
    return (changed ? "changed-" : "secret-") + std::to_string(node);
}

SimService::SimService(SimProcess& process, const Plan& plan, Tally& tally)
    : process_(process),
      world_plan_(plan),
      plan_(plan.processes[static_cast<std::size_t>(process.index())]),
      tally_(tally) {
    process_.after_event = [this] {
        if (!instances_.empty()) instances_.back().recorder->watch_quorum();
        check_invariants();
    };
}

SimService::~SimService() { process_.after_event = nullptr; }

void SimService::check_invariants() {
    for (const Instance& instance : instances_) {
        if (tally_.broken_invariant || instance.state.use_count() == 1) continue;
        if (const char* const broken = detail::Invariants::find_broken(instance.state->core())) {
            tally_.broken_invariant = {process_.time(), "invariants",
                                       "in " + process_.name() + ", it is not true that " + broken};
        }
    }
}

std::string SimService::uri(std::size_t i) const {
    if (!world_plan_.uri.empty()) return std::string(split(world_plan_.uri, ' ').at(i));
    const NodePlan& node = world_plan_.nodes[i];
    const std::string number = std::to_string(i);
    std::string query = "?name=node" + number;
    if (node.secret == NodePlan::Secret::file) query += "&password_file=" + password_file(i);
    if (node.secret == NodePlan::Secret::variable) query += "&password_env=" + password_variable(i);
    if (node.unix_socket) {
        if (node.server.database != 0) query += "&db=" + std::to_string(node.server.database);
        return "unix:///run/node" + number + query;
    }
    if (world_plan_.dapr) {
        const std::string host = node.by_name ? "node" + number + ".example" : "10.0.0." + number;
        return "dapr://" + host + ":3500/lockstore" + query;
    }
    std::string text = "redis://";
    if (node.secret == NodePlan::Secret::uri) text += ":" + password(i, false) + "@";
    text += node.by_name ? "node" + number + ".example" : "10.0.0." + number;
    if (node.server.database != 0) text += "/" + std::to_string(node.server.database);
    return text + query;
}

void SimService::open() {
    QL_CHECK(!locks_);
    ServiceOptions options = plan_.options;
    const auto index = static_cast<std::uint64_t>(process_.index());
    draw_listeners(options, process_, Random(world_plan_.seed, Luck::listeners, index));
    auto settings = detail::check_options(options);
    const bool strict = plan_.options.restart_guard == RestartGuard::strict;
    // Strict would refuse a server without INFO, and such a world would test little.
    const bool all_have_info = std::ranges::none_of(world_plan_.nodes, &NodePlan::no_info);
    nodes::NodeOptions node_options{.connect_timeout = plan_.options.connect_timeout,
                                    .max_backlog = plan_.options.max_backlog,
                                    .client_name = plan_.options.client_name,
                                    .fence_retention = settings->options.fence_retention,
                                    .commands = std::make_shared<nodes::RedisCommands>(
                                        settings->options.fence_retention, plan_.options.prefix,
                                        node_count(), world_plan_.guesses_new_names),
                                    .refuses_unguarded = strict && all_have_info};
    detail::set_guard(node_options, *settings);
    settings->process = std::string("host, pid ").append(std::to_string(index));
    settings->secrets = std::make_shared<env::Secrets>();
    detail::ServiceState::Nodes nodes;
    for (std::size_t i = 0; i < node_count(); ++i) {
        auto parsed = nodes::parse_node_uri(uri(i));
        parsed->secrets = settings->secrets;
        nodes.push_back(nodes::make_node(std::move(*parsed), node_options, process_));
    }
    auto runner = std::make_unique<SimRunner>(process_, plan_.longest_lag);
    SimRunner* const kept = runner.get();
    auto state = std::make_shared<detail::ServiceState>(std::move(runner), process_, nullptr,
                                                        std::move(*settings), std::move(nodes));
    instances_.push_back({kept, state, std::make_unique<Recorder>(process_, *state, tally_)});
    process_.service = ++number_;
    closing_ = false;
    process_.lead([&] { locks_.emplace(detail::make_service(std::move(state))); });
    opened_at_ = process_.reading();
}

Operation<void> SimService::close() {
    closing_ = true;
    return locks_->close();
}

Operation<void> SimService::close_now() {
    closing_ = true;
    return locks_->close_now();
}

void SimService::exit() {
    instances_.back().recorder->on_ended();
    process_.die();
}

void SimService::when_ended(std::function<void(const Result<void>&)> then) {
    const detail::ServiceRef service(*locks_);
    service.when_closed([service, then = std::move(then)] { service.close({}).then(then); });
}

void SimService::closed(const Result<void>& result, Leftovers& leftovers) {
    std::uint32_t named = 0;
    // A minority is named in warnings.
    const auto& lines =
        result ? instances_.back().state->core().closer().unconfirmed() : result.error().nodes();
    for (const NodeReport& line : lines) named |= 1U << std::stoi(line.node.substr(4));
    if (result) leftovers.close_succeeded(lines.size(), node_count());
    leftovers.closed(process_.index(), number_, named);
    locks_.reset();
}

Nanos SimService::round_limit(Nanos ttl) const noexcept {
    return sim::round_limit(plan_.options, ttl);
}

Nanos SimService::call_limit(Nanos ttl) const noexcept {
    // The smallest backlog may fill at any moment. A larger one takes a slow server and seconds.
    bool may_wait = plan_.options.max_backlog <= 16;
    for (const Instance& instance : instances_) {
        const detail::Core& core = instance.state->core();
        for (int i = 0; i < core.node_count(); ++i) {
            may_wait = may_wait || (core.node(i).ready() && core.node(i).has_long_backlog());
        }
    }
    const ServiceOptions& its = plan_.options;
    Nanos grace = ttl > Nanos(2 * kSecond) ? std::min(its.outage_grace, ttl / 2) : Nanos{0};
    if (its.node_timeout > Nanos{0} && its.outage_grace > Nanos{0}) grace = its.node_timeout;
    return grace + round_limit(ttl) + Nanos(may_wait ? 30 * kSecond : 0);
}

Nanos SimService::try_limit(Nanos ttl) const noexcept {
    const Nanos limit = round_limit(ttl);
    const Nanos settlement = std::max(4 * limit, Nanos(100 * kMilli));
    const Nanos pause = 4 * std::max(limit, Nanos(4 * kMilli));
    return first_connections() + plan_.options.connect_timeout + settlement + pause + 5 * limit +
           call_limit(ttl);
}

Nanos SimService::first_connections() const noexcept {
    const auto is_new = [](const NodePlan& node) { return node.server.is_new; };
    const bool may_meet_probation =
        plan_.options.restart_guard != RestartGuard::off &&
        (std::ranges::any_of(world_plan_.nodes, is_new) ||
         std::ranges::any_of(world_plan_.faults, is_guarded_against, &Fault::kind));
    Nanos longest = plan_.options.connect_timeout;
    // Rule G11: a probation ends with another handshake.
    if (may_meet_probation) longest += protocol::kProbation + plan_.options.connect_timeout;
    return std::max(longest - Nanos(process_.reading() - opened_at_), Nanos{0});
}

ServiceStats SimService::stats() const {
    ServiceStats all;
    for (const Instance& instance : instances_) {
        const ServiceStats one = instance.state->stats();
        all.leases += one.leases;
        all.operations += one.operations;
        all.pooled_bytes += one.pooled_bytes;
    }
    return all;
}

bool SimService::quiet() const noexcept {
    return std::all_of(instances_.begin(), instances_.end(),
                       [](const Instance& instance) { return instance.runner->idle(); });
}

std::size_t SimService::pending_undos() const noexcept {
    std::size_t sum = 0;
    for (int node = 0; node < static_cast<int>(node_count()); ++node) sum += pending_undos_on(node);
    return sum;
}

std::size_t SimService::pending_undos_on(int node) const noexcept {
    std::size_t sum = 0;
    for (const Instance& instance : instances_)
        sum += instance.state->core().node(node).pending_undos();
    return sum;
}

void SimService::resume() {
    for (const Instance& instance : instances_) instance.runner->resume();
}

bool SimService::dismantle() {
    for (Instance& instance : instances_) {
        if (instance.state.use_count() != 1 || !instance.runner->idle()) return false;
    }
    instances_.clear();
    return true;
}

}  // namespace quorumlock::sim
