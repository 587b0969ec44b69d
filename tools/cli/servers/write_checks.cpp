#include "tools/cli/servers/write_checks.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <cstdint>
#include <format>
#include <list>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "lib/base/bounds.h"
#include "lib/base/cause_parts.h"
#include "lib/base/phrases.h"
#include "lib/base/text.h"
#include "lib/nodes/redis/cluster/cluster_node.h"
#include "lib/nodes/redis/connecting/redis_handshake.h"
#include "lib/nodes/redis/redis_commands.h"
#include "lib/nodes/redis/redis_errors.h"
#include "lib/protocol/server_mark.h"
#include "lib/resp/writer.h"
#include "tools/cli/common/own_loop.h"
#include "tools/cli/servers/redis_checkup.h"
#include "tools/cli/servers/redis_questions.h"
#include "tools/cli/servers/uris.h"

namespace quorumlock::cli {
namespace {

/// Because of its shebang line, Redis 7 refuses this script if it refuses writes, even if the user
/// may not write the key. For each of its commands, the script returns the name and a verdict.
constexpr std::string_view kCheckCommands =
    "#!lua\nlocal key, found = ARGV[1], {}\n"
    "if not redis.acl_check_cmd or not redis.acl_check_cmd('set', key, '') then return end\n"
    "for _, words in ipairs{{'del', key}, {'incr', key}, {'pttl', key}, {'pexpire', key, '1'}} do\n"
    "  local known, allowed = pcall(redis.acl_check_cmd, unpack(words))\n"
    "  found[#found + 1] = words[1]\n"
    "  found[#found + 1] = not known and 'unknown' or allowed and 'allowed' or 'denied'\n"
    "end\n"
    "return found";

constexpr const char* kRefusesCommand = "refuses a command that locks need: ";
constexpr const char* kNotChecked = "whether it accepts writes is unknown: ";

/// Redis 6 runs scripts, but cannot compile a shebang line.
bool rejects_shebang(std::string_view error) { return error.find("near '#'") != error.npos; }

/// Asks one server. A server checks permissions, memory, disk and replicas before it executes a
/// command, so a command that has nothing to do shows them all.
class ServerWriteCheck final : private nodes::QuestionEvents {
  public:
    /// `key` does not exist. `mark_key` is empty if the client uses no marks.
    ServerWriteCheck(nodes::NodeUri uri, std::string key, std::string mark_key, CheckScope scope,
                     Nanos limit, env::Env& env)
        : key_(std::move(key)),
          mark_key_(std::move(mark_key)),
          scope_(scope),
          env_(env),
          questions_(std::move(uri), limit, env, *this) {
        questions_.start();
    }

    bool done() const noexcept { return done_; }
    bool met_cluster() const noexcept { return questions_.met_cluster(); }
    WriteCheck result() const {
        WriteCheck found = found_;
        if (done_ || !found.fault.empty()) return found;
        if (awaits_write_) found.fault = writes_stall();
        found.writes_stall = awaits_write_;
        found.unfinished = !awaits_write_;
        return found;
    }

  private:
    /// Indexes of questions, without SELECT.
    static constexpr std::size_t kGet = 0, kSet = 1, kLoad = 3, kEval = 4, kTime = 5;
    /// What each question shows.
    static constexpr std::array kSubjects{"get", "set", "evalsha", "load", "load", "time"};
    static constexpr std::array kCommands{"GET", "SET", "EVALSHA", "SCRIPT LOAD", "EVAL", "TIME"};

    bool selects() const noexcept { return questions_.uri().database != 0; }

    void on_connected() override {
        // Valkey's permissions can differ between databases.
        if (selects()) questions_.ask({"SELECT", resp::Decimal(questions_.uri().database).view()});
        questions_.ask({"GET", key_});
        questions_.ask({"SET", key_, "", "XX", "PX", "1"});
        // Envoy demands a word after the number of keys. A refused key would add to ACL LOG.
        questions_.ask({"EVALSHA", std::string(40, '0'), "0", key_});
        questions_.ask({"SCRIPT", "LOAD", "return 1"});
        questions_.ask({"EVAL", kCheckCommands, "0", key_});
        if (scope_.fence) questions_.ask({"TIME"});
        questions_.send();
    }

    void on_answer(std::size_t index, const resp::Value& reply) override {
        if (!second_batch_.empty()) return (this->*second_batch_[index])(reply);
        if (selects() && index-- == 0) return take_select(reply);
        awaits_write_ = index == kGet;
        heard_ = env_.event_now();
        if (reply.type == resp::Type::error) return take_error(index, reply.text);
        found_.accepted.insert(kSubjects[index]);
        if (index == kSet) found_.accepted.insert(kKeySubject);
        if (index == kEval) take_verdicts(reply);
        if (index != kTime) return;
        if (const auto shown = nodes::shown_time(reply))
            found_.clock_ahead = *shown - env_.wall_now();
    }

    void take_select(const resp::Value& reply) {
        if (reply.type != resp::Type::error) return;
        // The other answers would be about another database.
        questions_.stop();
        done_ = true;
        found_.fault = "grants nothing: " + nodes::cause_of(reply.text).text;
    }

    /// The earlier questions have shown all other reasons for which a script can fail.
    void take_script_time(const resp::Value& reply) {
        constexpr const char* kSubject = "time in scripts";
        if (reply.type != resp::Type::error) {
            found_.accepted.insert(kSubject);
        } else if (reply.text.find(nodes::kNotFromScripts) != reply.text.npos) {
            found_.refusals.push_back(
                {kSubject, kRefusesCommand + nodes::cause_of(reply.text).text, /*by_acl=*/false});
        }
    }

    void take_uptime(const resp::Value& reply) {
        const auto number = [&reply](std::string_view key) {
            return parse_number<std::int64_t>(nodes::info_field(reply.text, key)).value_or(-1);
        };
        if (const auto up = number("uptime_in_seconds"); up >= 0)
            found_.starts.push_back({env_.event_now() - clamped<std::chrono::seconds>(up)});
        const std::int64_t shown = number("server_time_usec");  // Redis 6.0 lacks it.
        server_wall_ = shown > 0 ? clamped<std::chrono::microseconds>(shown)
                                 : env_.wall_now() + found_.clock_ahead.value_or(Nanos{0});
    }

    void take_mark(const resp::Value& reply) {
        const auto mark = protocol::ServerMark::parse(reply.text);
        if (reply.type != resp::Type::string || !mark || !mark->shows_loss()) return;
        found_.starts.push_back({env_.event_now() - std::max(server_wall_ - mark->since, Nanos{0}),
                                 mark->state == protocol::ServerMark::State::failover});
    }

    void take_error(std::size_t index, std::string_view error) {
        const nodes::ErrorMeaning& meaning = nodes::classify(error);
        const Cause cause = nodes::cause_of(error);
        const std::string& text = cause.text;
        const nodes::Denied denied = nodes::denied_by(error);
        const bool key_denied = denied == nodes::Denied::key;
        key_denied_ = key_denied_ || key_denied;
        if (key_denied || meaning.what == nodes::ServerError::noscript || rejects_shebang(error)) {
            found_.accepted.insert(kSubjects[index]);  // The server checks the command first.
        } else if (meaning.kind == CauseClass::no_space || meaning.kind == CauseClass::busy ||
                   meaning.what == nodes::ServerError::readonly ||
                   denied == nodes::Denied::database) {
            if (found_.fault.empty()) found_.fault = "grants nothing: " + text;
        } else if (error.starts_with(nodes::kNoLua)) {
            if (found_.fault.empty()) found_.fault = "runs no scripts: " + text;
        } else if (meaning.forbidden()) {
            take_refusal(index, kRefusesCommand + text,
                         /*by_acl=*/meaning.what == nodes::ServerError::noperm);
        } else if (meaning.what != nodes::ServerError::moved || !questions_.uri().in_cluster) {
            // Numbers, such as addresses and times, differ between servers.
            const std::string command = kCommands[index];
            const std::string& reply = cause.parts->reply;
            found_.odd_errors.push_back(
                {command + reply.substr(0, reply.find_first_of("0123456789")),
                 "answers " + command + " with an error: " + text});
        }
    }

    void take_refusal(std::size_t index, std::string text, bool by_acl) {
        eval_refused_ = eval_refused_ || index == kEval;
        // One way to load a script is enough.
        if (index == kLoad) load_denied_ = by_acl;
        if (index == kLoad || found_.accepted.contains(kSubjects[index])) return;
        by_acl = by_acl || (index == kEval && load_denied_);
        if (by_acl || index == kTime) {
            found_.refusals.push_back({kSubjects[index], std::move(text), by_acl});
        } else if (found_.fault.empty()) {
            found_.fault = std::move(text);
        }
    }

    void take_verdicts(const resp::Value& reply) {
        for (std::size_t i = 0; reply.type == resp::Type::array && i + 1 < reply.size; i += 2) {
            const std::string command = nodes::one_line(reply.elements[i].text);
            const std::string_view verdict = reply.elements[i + 1].text;
            if (verdict == "allowed") {
                found_.accepted.insert(command);
            } else if (scope_.fence || command != "incr") {
                const bool by_acl = verdict == "denied";
                const std::string why =
                    by_acl
                        ? "this user may not run " + command + " (allow this user +" + command + ")"
                        : "it does not know " + command + " (do not rename or remove it)";
                found_.refusals.push_back({command, kRefusesCommand + why, by_acl});
            }
        }
    }

    /// It does not add to ACL LOG by asking for a key or a command that was refused before.
    void ask_second_batch() {
        questions_.ask({"INFO", "server"});
        second_batch_.push_back(&ServerWriteCheck::take_uptime);
        if (!mark_key_.empty() && !key_denied_ && found_.accepted.contains("get")) {
            questions_.ask({"GET", mark_key_});
            second_batch_.push_back(&ServerWriteCheck::take_mark);
        }
        // Some providers refuse TIME only in scripts.
        if (found_.accepted.contains("time") && !key_denied_ && !eval_refused_) {
            questions_.ask({"EVAL", "return redis.call('TIME')", "1", key_});
            second_batch_.push_back(&ServerWriteCheck::take_script_time);
        }
        questions_.send();
    }

    void on_batch_answered() override {
        if (scope_.for_restart && found_.fault.empty() && second_batch_.empty())
            return ask_second_batch();
        questions_.stop();
        done_ = true;
        found_.servers = 1;
        // One way to load a script is enough.
        for (WriteCheck::OddError& error : found_.odd_errors)
            error.harmless =
                error.what.starts_with(kCommands[kLoad]) && found_.accepted.contains("load");
        if (!key_denied_) return;
        const std::string what =
            "this user may write only some keys, or none, and not " + nodes::one_line(key_);
        found_.refusals.push_back(
            {.what = kKeySubject,
             .text = std::format("{} ({}check a lock with quorumlock doctor --resource NAME)", what,
                                 phrase::kPrefixFirst),
             .without_advice = what});
    }

    void on_failed(const Cause& cause) override {
        done_ = true;
        found_.writes_stall = awaits_write_ && questions_.unanswered();
        found_.fault = found_.writes_stall ? writes_stall() : kNotChecked + cause.text;
    }

    std::string writes_stall() const {
        return nodes::writes_stall(short_duration(env_.event_now() - heard_)).text;
    }

    const std::string key_, mark_key_;
    const CheckScope scope_;
    env::Env& env_;
    nodes::RedisQuestions questions_;
    WriteCheck found_;
    std::vector<void (ServerWriteCheck::*)(const resp::Value&)> second_batch_;  ///< Its readers.
    Instant heard_{};
    Nanos server_wall_{0};
    bool awaits_write_ = false, load_denied_ = false, key_denied_ = false, done_ = false;
    bool eval_refused_ = false;
};

/// Checks one node: a server, or each primary of a cluster.
class NodeWriteCheck final : private nodes::SeedQuestion::Events {
  public:
    NodeWriteCheck(nodes::NodeUri uri, const ServiceOptions& options, CheckScope scope,
                   env::Env& env)
        : uri_(std::move(uri)),
          // The documented permissions cover this key, whatever the user's locks are called.
          // Its name is fixed, so that ACL LOG can count repeated refusals in one entry.
          key_(options.prefix + std::string(nodes::kRecordPrefix) + ":check"),
          options_(options),
          limit_(options.connect_timeout),
          scope_(scope),
          env_(env) {
        if (uri_.is_cluster()) {
            ask_for_primaries();
        } else {
            servers_.emplace_back(uri_, key_, mark_key({}, {}), scope_, limit_, env_);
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

    WriteCheck result() const {
        if (!slots_) return servers_.front().result();
        WriteCheck found;
        found.fault = fault_;
        for (const ServerWriteCheck& server : servers_) {
            WriteCheck one = server.result();
            if (found.fault.empty()) {
                found.fault = std::move(one.fault);
                found.writes_stall = one.writes_stall;
            }
            found.refusals.insert(found.refusals.end(), one.refusals.begin(), one.refusals.end());
            found.odd_errors.insert(found.odd_errors.end(), one.odd_errors.begin(),
                                    one.odd_errors.end());
            found.starts.insert(found.starts.end(), one.starts.begin(), one.starts.end());
            found.servers += one.servers;
            found.accepted.merge(one.accepted);
            found.unfinished = found.unfinished || one.unfinished;
        }
        return found;
    }

  private:
    std::string mark_key(std::string_view id, std::string_view tag) const {
        if (options_.restart_guard == RestartGuard::off) return {};
        return nodes::server_mark_key(options_.prefix, id, tag);
    }
    void ask_for_primaries() {
        asking_ = true;
        nodes::SeedQuestion::Events& self = *this;
        slots_.emplace(uri_, nodes::slots_question(), limit_, env_, self).ask();
    }
    bool on_seed_reply(const resp::Value& reply, const nodes::NodeUri& seed) override {
        for (nodes::ClusterPrimary& primary : nodes::primaries_in(reply, seed, uri_))
            servers_.emplace_back(std::move(primary.uri), key_ + primary.tag,
                                  mark_key(primary.id, primary.tag), scope_, limit_, env_);
        asking_ = servers_.empty();
        return !asking_;
    }
    void on_no_seed(const Cause& cause) override {
        asking_ = false;
        fault_ = kNotChecked + cause.text;
    }

    nodes::NodeUri uri_;
    const std::string key_;
    const ServiceOptions& options_;
    const Nanos limit_;
    const CheckScope scope_;
    env::Env& env_;
    std::optional<nodes::SeedQuestion> slots_;
    std::list<ServerWriteCheck> servers_;
    std::string fault_;  ///< Why the primaries are not known.
    bool asking_ = false;
};

}  // namespace

/// All that belongs to the thread.
class WriteChecks::Loop {
  public:
    explicit Loop(const WriteChecks& owner) : owner_(owner), checks_(owner.wanted_.size()) {}

    std::vector<WriteCheck> run() {
        std::vector<WriteCheck> results(checks_.size());
        auto uris = parse_nodes(owner_.settings_.nodes);  // The service has accepted them.
        if (!uris) return results;
        if (const auto opened = loop_.open(); !opened) {
            for (WriteCheck& each : results) each.fault = opened.error().message();
            return results;
        }
        for (std::size_t i = 0; i < checks_.size(); ++i) {
            nodes::NodeUri& uri = (*uris)[i];
            if (!owner_.wanted_[i] || uri.is_dapr() || uri.kind == nodes::NodeUri::Kind::memory)
                continue;
            checks_[i].emplace(std::move(uri), owner_.settings_.service, owner_.scope_,
                               loop_.env());
        }
        poll();
        loop_.run();
        for (std::size_t i = 0; i < checks_.size(); ++i) {
            if (checks_[i]) results[i] = checks_[i]->result();
        }
        return results;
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

WriteChecks::WriteChecks(Settings settings, CheckScope scope, const std::vector<bool>& wanted)
    : settings_(std::move(settings)), scope_(scope), wanted_(wanted.begin(), wanted.end()) {
    results_ = std::async(std::launch::async | std::launch::deferred,
                          [this] { return Loop(*this).run(); });
}

WriteChecks::~WriteChecks() { limit_ = Nanos{0}; }

std::vector<WriteCheck> WriteChecks::wait(Nanos limit) {
    limit_ = limit;
    return results_.get();
}

}  // namespace quorumlock::cli
