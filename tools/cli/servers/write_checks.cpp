#include "tools/cli/servers/write_checks.h"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <list>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "lib/base/text.h"
#include "lib/nodes/redis/cluster/cluster_node.h"
#include "lib/nodes/redis/redis_commands.h"
#include "lib/nodes/redis/redis_errors.h"
#include "tools/cli/common/own_loop.h"
#include "tools/cli/servers/redis_questions.h"
#include "tools/cli/servers/uris.h"

namespace quorumlock::cli {
namespace {

/// Because of its shebang line, Redis 7 refuses this script if it refuses writes, even if the user
/// may not write the key. The script returns the first of its commands that the user may not run.
constexpr std::string_view kFindDeniedCommand =
    "#!lua\nif not redis.acl_check_cmd('set', ARGV[1], '') then return end\n"
    "for i = 2, #ARGV do\n"
    "  if not redis.acl_check_cmd(ARGV[i], ARGV[1]) then return ARGV[i] end\n"
    "end";

/// Asks one server. A server checks permissions, memory, disk and replicas before it executes a
/// command, so a command that has nothing to do shows them all.
class ServerWriteCheck final : private nodes::QuestionEvents {
  public:
    /// `key` does not exist.
    ServerWriteCheck(nodes::NodeUri uri, std::string key, bool fence, Nanos limit, env::Env& env)
        : key_(std::move(key)),
          fence_(fence),
          env_(env),
          questions_(std::move(uri), limit, env, *this) {
        questions_.start();
    }

    bool done() const noexcept { return done_; }
    bool met_cluster() const noexcept { return questions_.met_cluster(); }
    Cause result() const {
        if (done_ || cause_.kind != CauseClass::none) return cause_;
        if (awaits_write_) return writes_stall();
        return {CauseClass::unresponsive,
                "whether it accepts writes is unknown: the check took too long"};
    }

  private:
    static constexpr std::size_t kGet = 0, kLoad = 3, kEval = 4;  ///< Indexes of questions.

    void on_connected() override {
        questions_.ask({"GET", key_});
        questions_.ask({"SET", key_, "", "XX", "PX", "1"});
        questions_.ask({"EVALSHA", std::string(40, '0'), "0"});
        questions_.ask({"SCRIPT", "LOAD", "return 1"});
        questions_.ask({"EVAL", kFindDeniedCommand, "0", key_, "del", fence_ ? "incr" : "del"});
        if (fence_) questions_.ask({"TIME"});
        questions_.send();
    }

    void on_answer(std::size_t index, const resp::Value& reply) override {
        awaits_write_ = index == kGet;
        heard_ = env_.event_now();
        if (index == kLoad) loads_scripts_ = reply.type != resp::Type::error;
        if (index == kEval && reply.type == resp::Type::string) {
            const std::string command = nodes::one_line(reply.text);
            return note_lack("this user may not run " + command + " (allow this user +" + command +
                             ")");
        }
        if (reply.type != resp::Type::error) return;
        const nodes::ErrorMeaning& meaning = nodes::classify(reply.text);
        const Cause cause = nodes::cause_of(reply.text);
        if (meaning.what == nodes::ServerError::noscript) return;
        if (meaning.kind == CauseClass::no_space || meaning.kind == CauseClass::busy) {
            // This outranks a missing permission, because it concerns all users.
            if (cause_.kind == CauseClass::none || cause_.kind == CauseClass::rejected)
                cause_ = {cause.kind, "grants nothing: " + cause.text};
        } else if (nodes::denied_by(reply.text) == nodes::Denied::key) {
            key_denied_ = true;
        } else if (meaning.forbidden() && index != kLoad && (index != kEval || !loads_scripts_)) {
            note_lack(cause.text);  // One way to load a script is enough.
        }
    }

    void note_lack(const std::string& text) {
        if (cause_.kind == CauseClass::none)
            cause_ = {CauseClass::rejected, "refuses a command that locks need: " + text};
    }

    void on_batch_answered() override {
        questions_.stop();
        done_ = true;
        if (!key_denied_ || cause_.kind != CauseClass::none) return;
        cause_ = {
            CauseClass::rejected,
            "this user may write only some keys, or none (check a lock with quorumlock doctor "
            "--resource NAME)"};
    }

    void on_failed(const Cause& cause) override {
        done_ = true;
        cause_ = awaits_write_ && questions_.unanswered()
                     ? writes_stall()
                     : Cause{cause.kind, "whether it accepts writes is unknown: " + cause.text};
    }

    Cause writes_stall() const {
        return {CauseClass::unresponsive,
                nodes::writes_stall_text(short_duration(env_.event_now() - heard_))};
    }

    const std::string key_;
    const bool fence_;
    env::Env& env_;
    nodes::RedisQuestions questions_;
    Cause cause_;
    Instant heard_{};
    bool awaits_write_ = false, loads_scripts_ = false, key_denied_ = false, done_ = false;
};

/// Checks one node: a server, or each primary of a cluster.
class NodeWriteCheck final : private nodes::SeedQuestion::Events {
  public:
    NodeWriteCheck(nodes::NodeUri uri, const ServiceOptions& options, bool fence, env::Env& env)
        : uri_(std::move(uri)),
          // The documented permissions cover this key, whatever the user's locks are called.
          key_(options.prefix + std::string(nodes::kRecordPrefix) +
               ":check:" + std::to_string(env.random_u64())),
          limit_(options.connect_timeout),
          fence_(fence),
          env_(env) {
        if (uri_.is_cluster()) {
            ask_for_primaries();
        } else {
            servers_.emplace_back(uri_, key_, fence_, limit_, env_);
        }
    }

    /// Continues with the primaries if the endpoints have turned out to be a cluster.
    bool poll() {
        if (!slots_ && servers_.front().met_cluster()) {
            servers_.clear();
            uri_.automatic = false;
            ask_for_primaries();
        }
        return !asking_ && std::ranges::all_of(servers_, &ServerWriteCheck::done);
    }

    Cause result() const {
        Cause found;
        for (const ServerWriteCheck& server : servers_) {
            if (found.kind == CauseClass::none || found.kind == CauseClass::rejected) {
                if (Cause cause = server.result(); cause.kind != CauseClass::none)
                    found = std::move(cause);
            }
        }
        return found;
    }

  private:
    void ask_for_primaries() {
        asking_ = true;
        nodes::SeedQuestion::Events& self = *this;
        slots_.emplace(uri_, nodes::slots_question(), limit_, env_, self).ask();
    }
    bool on_seed_reply(const resp::Value& reply, const nodes::NodeUri& seed) override {
        for (nodes::ClusterPrimary& primary : nodes::primaries_in(reply, seed, uri_))
            servers_.emplace_back(std::move(primary.uri), key_ + primary.tag, fence_, limit_, env_);
        asking_ = servers_.empty();
        return !asking_;
    }
    /// The service reports a cluster that cannot be reached.
    void on_no_seed(const Cause& /*cause*/) override { asking_ = false; }

    nodes::NodeUri uri_;
    const std::string key_;
    const Nanos limit_;
    const bool fence_;
    env::Env& env_;
    std::optional<nodes::SeedQuestion> slots_;
    std::list<ServerWriteCheck> servers_;
    bool asking_ = false;
};

}  // namespace

/// All that belongs to the thread.
class WriteChecks::Loop {
  public:
    explicit Loop(const WriteChecks& owner) : owner_(owner), checks_(owner.wanted_.size()) {}

    std::vector<Cause> run() {
        std::vector<Cause> causes(checks_.size());
        auto uris = parse_nodes(owner_.settings_.nodes);  // The service has accepted them.
        if (!uris) return causes;
        if (const auto opened = loop_.open(); !opened) {
            std::ranges::fill(causes, Cause{CauseClass::unreachable, opened.error().message()});
            return causes;
        }
        for (std::size_t i = 0; i < checks_.size(); ++i) {
            nodes::NodeUri& uri = (*uris)[i];
            if (!owner_.wanted_[i] || uri.is_dapr() || uri.kind == nodes::NodeUri::Kind::memory)
                continue;
            checks_[i].emplace(std::move(uri), owner_.settings_.service, owner_.fence_,
                               loop_.env());
        }
        poll();
        loop_.run();
        for (std::size_t i = 0; i < checks_.size(); ++i) {
            if (checks_[i]) causes[i] = checks_[i]->result();
        }
        return causes;
    }

  private:
    void poll() {
        bool done = true;
        for (std::size_t i = 0; i < checks_.size(); ++i) {
            if (checks_[i] && owner_.wanted_[i] && !checks_[i]->poll()) done = false;
        }
        // The limit counts ticks and not time, so that a pause of this process does not use it up.
        if (done ||
            (owner_.limit_.load() != Nanos::max() && ++ticks_ * kTick > owner_.limit_.load()))
            return loop_.end();
        loop_.env().arm(tick_, loop_.env().now() + kTick);
    }

    static constexpr Nanos kTick = std::chrono::milliseconds(2);

    const WriteChecks& owner_;
    OwnLoop loop_;
    std::vector<std::optional<NodeWriteCheck>> checks_;
    env::TimerOf<&Loop::poll> tick_{*this};
    std::int64_t ticks_ = 0;
};

WriteChecks::WriteChecks(Settings settings, bool fence, const std::vector<bool>& wanted)
    : settings_(std::move(settings)), fence_(fence), wanted_(wanted.begin(), wanted.end()) {
    causes_ = std::async(std::launch::async | std::launch::deferred,
                         [this] { return Loop(*this).run(); });
}

WriteChecks::~WriteChecks() { limit_ = Nanos{0}; }

std::vector<Cause> WriteChecks::wait(Nanos limit) {
    limit_ = limit;
    return causes_.get();
}

}  // namespace quorumlock::cli
