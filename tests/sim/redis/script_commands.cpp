#include <algorithm>
#include <string>

#include "lib/base/check.h"
#include "tests/sim/redis/cluster_commands.h"
#include "tests/sim/redis/errors_said.h"
#include "tests/sim/redis/handlers.h"
#include "tests/sim/redis/lua.h"

namespace quorumlock::sim {

namespace {

/// The server as a running script sees it.
class ScriptRun final : public ScriptHost {
  public:
    ScriptRun(Call& call, std::span<const std::string_view> keys) noexcept
        : server_(call.server),
          client_(call.client),
          words_(call.words),
          keys_(keys),
          database_(call.database) {}

    void call(const Words& words, std::string& out) override {
        ReplyWriter reply(out);
        const CommandRow* const row = find_command(words);
        if (row == nullptr) return reply.error("ERR Unknown Redis command called from script");
        if (!row->takes(words.size())) {
            return reply.error("ERR Wrong number of args calling Redis command from script");
        }
        if (server_.state.checks_scripts && !declares_keys_of(*row, words)) {
            const bool rings = std::ranges::any_of(keys_, [&](auto line) {
                return line.find("#quorumlock:") != line.npos && words[1].starts_with(line);
            });
            if (!rings) stop("a script uses an undeclared key: " + std::string(words[1]));
            if (server_.state.refuses_bells)
                return reply.error("ERR script tried accessing undeclared key");
        }
        const std::string_view error = refusal_in_script(server_, *row, words, wrote_);
        if (!error.empty()) return reply.error(error);
        if (!redirection(server_, client_, *row, words).empty())
            return reply.error("ERR Script attempted to access a non local key in a cluster node");
        if ((row->flags & kWrite) != 0) wrote_ = true;
        Call inner{server_, client_, database_, words, reply};
        row->run(inner);
        if ((row->flags & kReads) != 0)
            server_.remember(client_, server_.state.tracks_only_reads ? words : words_);
    }

    bool knows(const Words& words) const override {
        return find_command(server_.state, words) != nullptr;
    }

    void on_float_reply() const override {
        if (server_.state.checks_scripts) stop("a script returns a float");
    }

  private:
    bool declares_keys_of(const CommandRow& row, const Words& words) const {
        if (row.name == "select" || row.name == "info") return true;  // They have no key.
        const bool several = row.name == "del" || row.keys == KeyWords::all;
        const std::size_t end = several ? words.size() : std::min<std::size_t>(words.size(), 2);
        for (std::size_t i = 1; i < end; ++i) {
            if (std::ranges::find(keys_, words[i]) == keys_.end()) return false;
        }
        return true;
    }
    [[noreturn]] void stop(const std::string& why) const {
        check_failed((why + ", in " + std::string(words_[1])).c_str(), __FILE__, __LINE__);
    }

    RedisCore& server_;
    Client& client_;
    const Words& words_;  // those of EVAL
    std::span<const std::string_view> keys_;
    int database_;  // SELECT in a script applies only to the script
    bool wrote_ = false;
};

/// The number of keys among the words. Empty after an error.
std::optional<std::size_t> count_keys(Call& call) {
    const auto count = whole_number(call.words[2]);
    const auto most = static_cast<std::int64_t>(call.words.size()) - 3;
    if (!count) {
        call.reply.error(said::kNotInteger);
    } else if (*count > most) {
        call.reply.error("ERR Number of keys can't be greater than number of args");
    } else if (*count < 0) {
        call.reply.error("ERR Number of keys can't be negative");
    } else {
        return static_cast<std::size_t>(*count);
    }
    return {};
}

void run_script(Call& call, const LuaScript& script, std::size_t keys) {
    const SimRedisState& state = call.server.state;
    if (state.readonly && state.stale) return call.reply.error(said::kMasterDown);
    const std::span<const std::string_view> rest(call.words.begin() + 3, call.words.end());
    ScriptRun run(call, rest.first(keys));
    LuaEngine::of_this_thread().run(script, run, rest.first(keys), rest.subspan(keys), call.reply);
}

}  // namespace

void run_eval(Call& call) {
    const auto keys = count_keys(call);
    if (!keys) return;
    std::string error;
    const LuaScript* const script = call.server.scripts.load(call.words[1], error);
    if (script == nullptr) return call.reply.error(error);
    run_script(call, *script, *keys);
}

void run_evalsha(Call& call) {
    if (call.words[1].size() != 40) return call.reply.error(said::kNoScript);
    const auto keys = count_keys(call);
    if (!keys) return;
    const LuaScript* const script = call.server.scripts.find(call.words[1]);
    if (script == nullptr) return call.reply.error(said::kNoScript);
    run_script(call, *script, *keys);
}

void run_script_load(Call& call) {
    std::string error;
    const LuaScript* const script = call.server.scripts.load(call.words[2], error);
    if (script == nullptr) return call.reply.error(error);
    call.reply.bulk(script->sha);
}

void run_script_exists(Call& call) {
    call.reply.array(call.words.size() - 2);
    for (std::size_t i = 2; i < call.words.size(); ++i) {
        call.reply.integer(call.server.scripts.find(call.words[i]) != nullptr ? 1 : 0);
    }
}

void run_script_flush(Call& call) {
    const Words& words = call.words;
    if (words.size() > 3 ||
        (words.size() == 3 && !is_word(words[2], "sync") && !is_word(words[2], "async"))) {
        return call.reply.error("ERR SCRIPT FLUSH only support SYNC|ASYNC option");
    }
    call.server.scripts.clear();
    call.reply.ok();
}

/// Ends a script that blocks the server, if there is one.
void run_script_kill(Call& call) {
    if (!call.server.state.busy) {
        return call.reply.error("NOTBUSY No scripts in execution right now.");
    }
    call.server.state.busy = false;
    call.reply.ok();
}

}  // namespace quorumlock::sim
