#include "tests/sim/simulation/stage.h"

namespace quorumlock::sim {

Stage::Stage(const Plan& plan, bool telling)
    : trace(telling),
      network(world, plan.seed, static_cast<int>(plan.processes.size()),
              static_cast<int>(plan.nodes.size()), plan.network),
      tally(plan, servers) {
    ServerEvents& events = *this;
    for (const NodePlan& node : plan.nodes) {
        const int index = static_cast<int>(servers.size());
        servers.push_back(
            std::make_unique<SimServer>(world, plan.seed, index, node.server, events));
        servers.back()->redis().state.no_tracking = node.no_tracking;
        servers.back()->redis().state.no_mark = node.no_mark;
        servers.back()->redis().state.conditional_delete = node.conditional_delete;
        network.add_address(address_of(index), 6379, servers.back().get(), false);
    }
    for (const ProcessPlan& process : plan.processes) {
        const int index = static_cast<int>(processes.size());
        processes.push_back(
            std::make_unique<SimProcess>(world, network, names, plan.seed, index, process.traits));
        for (std::size_t n = 0; n < plan.nodes.size(); ++n) {
            Path& path = network.path(index, static_cast<int>(n));
            path.base = plan.nodes[n].base;
            path.jitter = plan.nodes[n].jitter;
        }
        services.push_back(std::make_unique<SimService>(*processes.back(), plan, tally));
    }
}

void Stage::at(Time when, std::function<void()> action) {
    world.arm(actions_.emplace_back(std::move(action)), when);
}

void Stage::run_until(Time end, const Verdict* verdict) {
    while ((verdict == nullptr || !verdict->broken()) && world.step(end)) {
    }
}

void Stage::on_command(SimServer& server, Link* link, std::int64_t written,
                       const std::vector<std::string_view>& words) {
    if (link == nullptr) return;
    if (watcher != nullptr) watcher->on_command(server, link, written, words);
    if (on_request) on_request(server, words);
    trace.note(world.now(), Mark::sent, static_cast<std::uint64_t>(server.index()), words[0], [&] {
        std::string text = server.name() + " reads from " + link->process().name();
        for (const auto word : words) text += " " + in_words(word);
        return text;
    });
}

void Stage::on_key_set(SimServer& server, Link* link, std::string_view key, std::string_view value,
                       WallMicros expires) {
    if (watcher != nullptr) watcher->on_key_set(server, link, key, value, expires);
    if (labels != nullptr) labels->key_set(value);
    if (cover != nullptr) cover->key_set(server, key, expires);
    if (on_set && link != nullptr) on_set(server.index(), link->process().index(), key);
}

void Stage::close() {
    for (Action& action : actions_) world.disarm(action);
    for (const auto& service : services) {
        if (service->process().dead()) service->process().bury();
        service->resume();
        if (!service->is_open() || service->closing()) continue;
        service->close().then([&closing = *service](const Result<void>&) { closing.abandon(); });
    }
    // Rules O2 and R6: a service lingers while a job tries to record its result.
    run_until(world.now() + 3 * kMinute, nullptr);
}

}  // namespace quorumlock::sim
