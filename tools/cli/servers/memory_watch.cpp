#include "tools/cli/servers/memory_watch.h"

#include <algorithm>
#include <chrono>
#include <list>
#include <thread>
#include <utility>

#include "lib/base/text.h"
#include "lib/env/uv_env.h"
#include "lib/nodes/redis/cluster/cluster_node.h"
#include "lib/nodes/redis/connecting/redis_handshake.h"
#include "lib/nodes/redis/redis_errors.h"
#include "tools/cli/servers/redis_questions.h"
#include "tools/cli/servers/uris.h"

namespace quorumlock::cli {

namespace {

constexpr Nanos kMemoryRetry = std::chrono::milliseconds(500);

/// nullopt: the reply shows no limit.
std::optional<ServerMemory> memory_in(std::string_view info, const std::string& server) {
    const auto bytes = [info](std::string_view key) {
        const auto number = parse_number<std::int64_t>(nodes::info_field(info, key));
        return std::max<std::int64_t>(number.value_or(0), 0);
    };
    // The buffers for replicas and for the append-only file don't count against the limit.
    const std::int64_t used = bytes("used_memory") - bytes("mem_not_counted_for_evict");
    if (bytes("maxmemory") == 0 || used <= 0) return std::nullopt;
    const std::string_view policy = nodes::info_field(info, "maxmemory_policy");
    return ServerMemory{server, bytes("maxmemory") - used,
                        !policy.empty() && policy != "noeviction"};
}

/// `info` has lines such as "db0:keys=12,expires=3,avg_ttl=0".
std::vector<std::int64_t> tables_in(std::string_view info) {
    std::vector<std::int64_t> tables;
    for (const std::string_view line : split(info, '\n')) {
        if (!line.starts_with("db")) continue;
        for (const std::string_view field : split(cut(line, ':').after, ',')) {
            if (field.starts_with("keys=") || field.starts_with("expires="))
                tables.push_back(parse_number<std::uint32_t>(cut(field, '=').after).value_or(0));
        }
    }
    return tables;
}

/// Reads one server.
class MemoryReader final : private nodes::QuestionEvents {
  public:
    enum class State : std::uint8_t { connecting, reading, failed, done };

    MemoryReader(const nodes::NodeUri& uri, Nanos limit, env::Env& env,
                 const MemoryWatch::OnReading& on_reading)
        : env_(env), on_reading_(on_reading), questions_(uri, limit, env, *this) {
        questions_.start();
    }
    State state() const noexcept { return state_; }
    const std::string& label() const noexcept { return questions_.uri().label; }

  private:
    void ask() {
        questions_.ask({"INFO", "keyspace"});
        questions_.ask({"INFO", "memory"});
        questions_.send();
    }
    void on_connected() override { ask(); }
    void on_answer(std::size_t index, const resp::Value& reply) override {
        if (index == 0) {
            tables_ = tables_in(reply.text);
            return;
        }
        auto memory = memory_in(reply.text, label());
        if (memory) memory->tables = tables_;
        std::optional<Nanos> next = memory ? on_reading_(*memory) : std::nullopt;
        if (nodes::is_unavailable(reply.text)) next = kMemoryRetry;
        state_ = next ? State::reading : State::done;
        if (!next) return questions_.stop();
        env_.arm(alarm_, env_.event_now() + *next);
    }
    void on_batch_answered() override {}
    void on_failed(const Cause& cause) override {
        env_.disarm(alarm_);
        state_ = cause.kind == CauseClass::rejected ? State::done : State::failed;
    }

    env::Env& env_;
    const MemoryWatch::OnReading& on_reading_;
    nodes::RedisQuestions questions_;
    env::TimerOf<&MemoryReader::ask> alarm_{*this};
    State state_ = State::connecting;
    std::vector<std::int64_t> tables_;
};

/// Keeps a reader on each primary of one node, also after a failover.
class NodeMemory final : private nodes::SeedQuestion::Events {
  public:
    NodeMemory(nodes::NodeUri uri, Nanos limit, env::Env& env,
               const MemoryWatch::OnReading& on_reading)
        : uri_(std::move(uri)), limit_(limit), env_(env), on_reading_(on_reading) {
        nodes::SeedQuestion::Events& events = *this;
        if (uri_.is_cluster()) slots_.emplace(uri_, nodes::slots_question(), limit, env, events);
        connect_missing();
    }
    bool is_connecting() const { return (slots_ && slots_->asking()) || any(State::connecting); }
    bool is_done() const { return !is_missing() && !is_connecting() && !any(State::reading); }

  private:
    using State = MemoryReader::State;

    bool any(State state) const {
        return std::ranges::count(readers_, state, &MemoryReader::state) > 0;
    }
    bool is_missing() const { return readers_.empty() || any(State::failed); }
    void connect_missing() {
        if (is_done()) return;
        env_.arm(alarm_, env_.now() + kMemoryRetry);
        if (!is_missing() || is_connecting()) return;
        if (slots_) return slots_->ask();
        readers_.clear();
        readers_.emplace_back(uri_, limit_, env_, on_reading_);
    }
    bool on_seed_reply(const resp::Value& reply, const nodes::NodeUri& seed) override {
        const auto primaries = nodes::primaries_in(reply, seed, uri_);
        if (primaries.empty()) return false;
        readers_.remove_if([](const MemoryReader& each) { return each.state() == State::failed; });
        for (const nodes::ClusterPrimary& primary : primaries) {
            if (std::ranges::count(readers_, primary.uri.label, &MemoryReader::label) == 0)
                readers_.emplace_back(primary.uri, limit_, env_, on_reading_);
        }
        return true;
    }
    void on_no_seed(const Cause&) override {}

    const nodes::NodeUri uri_;
    const Nanos limit_;
    env::Env& env_;
    const MemoryWatch::OnReading& on_reading_;
    std::optional<nodes::SeedQuestion> slots_;
    std::list<MemoryReader> readers_;
    env::TimerOf<&NodeMemory::connect_missing> alarm_{*this};
};

}  // namespace

class MemoryWatch::Loop final : private env::UvEnv::TurnEvents {
  public:
    explicit Loop(OnReading on_reading) : on_reading_(std::move(on_reading)) {}

    void add(const std::string& text, const NodeInfo& node, Nanos limit) {
        const bool has_info = !node.version.empty();
        // Another refusal of INFO would only add to the server's ACL log.
        if (node.kind == "memory" || node.kind == "dapr" || (node.ready && !has_info)) return;
        auto uris = parse_nodes({text});
        if (!uris || !open()) return;
        if (node.kind == "cluster") find_clusters(*uris, limit);
        nodes_.emplace_back(std::move(uris->front()), limit, *env_, on_reading_);
        if (has_info) awaited_.push_back(&nodes_.back());
    }
    void read_once() {
        while (!about_to_wait()) env_->turn(/*wait=*/true);
        in_background_ = true;
    }
    void keep_reading() {
        if (std::ranges::all_of(nodes_, &NodeMemory::is_done)) return;
        thread_ = std::jthread([this](const std::stop_token& stop) {
            const std::stop_callback wake(stop, [this] { env_->wake(); });
            while (!stop.stop_requested()) env_->turn(/*wait=*/true);
        });
    }

  private:
    bool open() {
        if (env_) return true;
        if (auto made = env::UvEnv::create(nullptr, *this)) env_ = std::move(*made);
        return env_ != nullptr;
    }
    void before_wait() override {}
    bool about_to_wait() override {
        std::erase_if(awaited_, [](const NodeMemory* node) { return !node->is_connecting(); });
        return awaited_.empty() && !in_background_;
    }
    void woke() override {}

    const OnReading on_reading_;
    std::vector<const NodeMemory*> awaited_;
    bool in_background_ = false;
    std::unique_ptr<env::UvEnv> env_;
    std::list<NodeMemory> nodes_;
    std::jthread thread_;
};

MemoryWatch::MemoryWatch(const Settings& settings, const std::vector<NodeInfo>& nodes,
                         OnReading on_reading)
    : loop_(std::make_unique<Loop>(std::move(on_reading))) {
    for (std::size_t i = 0; i < std::min(nodes.size(), settings.nodes.size()); ++i)
        loop_->add(settings.nodes[i], nodes[i], settings.service.connect_timeout);
    loop_->read_once();
}

MemoryWatch::~MemoryWatch() = default;

void MemoryWatch::keep_reading() { loop_->keep_reading(); }

}  // namespace quorumlock::cli
