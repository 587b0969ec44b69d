#include "tests/unit/nodes/fake_redis.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "lib/base/check.h"
#include "lib/nodes/redis/redis_commands.h"

namespace quorumlock::testing {

std::string bulk(std::string_view text) {
    return "$" + std::to_string(text.size()) + "\r\n" + std::string(text) + "\r\n";
}

namespace {

/// Reads a complete command at `at`, and moves `at` past it.
std::optional<std::vector<std::string>> next_command(const std::string& bytes, std::size_t& at) {
    std::size_t i = at;
    const auto number = [&](char mark) -> std::optional<std::size_t> {
        const auto end = bytes.find("\r\n", i);
        if (end == std::string::npos) return std::nullopt;
        QL_CHECK(bytes[i] == mark);
        const std::size_t value = std::stoul(bytes.substr(i + 1, end - i - 1));
        i = end + 2;
        return value;
    };
    const auto count = number('*');
    if (!count) return std::nullopt;
    std::vector<std::string> words;
    while (words.size() < *count) {
        const auto size = number('$');
        if (!size || bytes.size() < i + *size + 2) return std::nullopt;
        words.push_back(bytes.substr(i, *size));
        i += *size + 2;
    }
    at = i;
    return words;
}

bool is_probe(const std::shared_ptr<FakeConnection>& connection) {
    return connection->received() == "*1\r\n$4\r\nPING\r\n";
}

std::string joined(const std::vector<std::string>& words) {
    std::string line;
    for (const auto& word : words) line += (line.empty() ? "" : " ") + word;
    return line;
}

}  // namespace

FakeRedis::FakeRedis(FakeEnv& env) : env_(env) {
    env.on_connect = [this](FakeConnection& c) { on_connect(c); };
    env.on_sent = [this](FakeConnection& c) { on_sent(c); };
}

std::vector<std::string> FakeRedis::take() { return std::exchange(seen, {}); }

void FakeRedis::reply(std::string_view bytes) {
    (*std::find_if_not(env_.connections.rbegin(), env_.connections.rend(), is_probe))->feed(bytes);
    env_.run();
}

namespace {

struct Script {
    std::string_view text, sha, name, keys;
};

/// Finds a script by its text or its SHA-1.
const Script* find_script(std::string_view word) {
    static const Script kScripts[] = {
        {nodes::kReleaseScript, nodes::kReleaseSha, "RELEASE", "1"},
        {nodes::kExtendScript, nodes::kExtendSha, "EXTEND", "1"},
        {nodes::kAcquireScript, nodes::kAcquireSha, "ACQUIRE", "12"},
        {nodes::kRaiseScript, nodes::kRaiseSha, "RAISE", "2"},
        {nodes::kSharedScript, nodes::kSharedSha, "SHARED", "2"},
        {nodes::kFindDeleteScript, "", "FIND_DELETE", "0"},
        {nodes::kInspectScript, "", "INSPECT", "12"},
        {nodes::kSwapScript, "", "SWAP", "13"},
        {nodes::kDowngradeScript, "", "DOWNGRADE", "3"},
        {nodes::kPromotionScript, "", "PROMOTION", "1"},
        {nodes::kServerMarkScript, "", "SERVER_MARK", "1"},
        {nodes::kProbationScript, nodes::kProbationSha, "PROBATION", "0"},
        {nodes::kDigestScript, "", "DIGEST", "0"},
    };
    if (word.starts_with(nodes::kServerMarkScript)) word = nodes::kServerMarkScript;  // a memo
    for (const Script& script : kScripts) {
        if (word == script.text || word == script.sha) return &script;
    }
    return nullptr;
}

}  // namespace

std::string FakeRedis::number_of(std::size_t index) const {
    const auto first = env_.connections.begin();
    const auto before = static_cast<std::ptrdiff_t>(index);
    return std::to_string(before + 1 - std::count_if(first, first + before, is_probe));
}

void FakeRedis::on_connect(FakeConnection& connection) {
    if (accepts) {
        connection.open();
    } else {
        connection.close("connection refused");
    }
}

void FakeRedis::on_sent(FakeConnection& connection) {
    const auto it = std::find_if(env_.connections.begin(), env_.connections.end(),
                                 [&](const auto& c) { return c.get() == &connection; });
    if (is_probe(*it)) {
        if (answers_probes) connection.feed("-NOAUTH Authentication required.\r\n");
        return;
    }
    const auto index = static_cast<std::size_t>(it - env_.connections.begin());
    Session& session = sessions_[index];
    const std::string bytes = connection.received();
    while (session.parsed < bytes.size()) {
        const auto words = next_command(bytes, session.parsed);
        if (!words) return;
        handle(index, *words);
    }
}

void FakeRedis::handle(std::size_t index, const std::vector<std::string>& words) {
    std::string line = joined(words);
    if (words.size() > 3 && words[1] == nodes::kInfoScript)
        line = "INFO_SCRIPT " + joined({words.begin() + 3, words.end()});
    Session& session = sessions_[index];
    std::string answer;
    session.address = env_.connections[index]->to.address;
    if (handshake(session, line, answer)) {
        handshakes.push_back(number_of(index) + ": " + line);
        if (answers) env_.connections[index]->feed(answer);
        return;
    }
    if (words[0] == "EVALSHA" || words[0] == "EVAL") {
        const Script* const script = find_script(words[1]);
        QL_CHECK(script != nullptr);
        QL_CHECK(script->keys.find(words[2]) != script->keys.npos);
        line = std::string(script->name) + (words[0] == "EVAL" ? "_TEXT" : "");
        // A mark has spaces.
        const char* const separator = script->name == "SERVER_MARK" ? "|" : " ";
        for (std::size_t i = 3; i < words.size(); ++i) line += separator + words[i];
    }
    seen.push_back(number_of(index) + ": " + line);
    if (line.starts_with("CLIENT KILL") && auto_kill) env_.connections[index]->feed(kill_reply);
    if (line == "PING" && auto_pings) env_.connections[index]->feed("+PONG\r\n");
}

bool FakeRedis::handshake(Session& session, const std::string& line, std::string& reply) {
    const auto begins = [&](std::string_view start) { return line.starts_with(start); };
    const bool selects = begins("EVAL " + std::string(nodes::kSelectScript));
    const bool known = begins("AUTH") || begins("SELECT") || begins("CLIENT SETNAME") ||
                       begins("CLIENT ID") || begins("INFO") || begins("SCRIPT LOAD") || selects;
    if (!known) return false;
    for (const auto& [start, other] : instead) {
        if (!begins(start)) continue;
        reply = other;
        return true;
    }
    if (begins("AUTH")) {
        session.authenticated = line.ends_with(" " + password);
        reply = session.authenticated
                    ? "+OK\r\n"
                    : "-WRONGPASS invalid username-password pair or user is disabled.\r\n";
    } else if (!password.empty() && !session.authenticated) {
        reply = "-NOAUTH Authentication required.\r\n";
    } else if (begins("CLIENT ID")) {
        if (session.id == 0) session.id = next_id++;
        reply = ":" + std::to_string(session.id) + "\r\n";
    } else if (line == "INFO server" || begins("INFO_SCRIPT")) {
        const auto other = run_ids.find(session.address);
        reply = bulk("# Server\r\nredis_version:" + version +
                     "\r\nrun_id:" + (other == run_ids.end() ? run_id : other->second) + "\r\n" +
                     server_lines + (line.ends_with(" replication") ? replication : ""));
    } else if (line == "INFO") {
        reply = bulk("# Stats\r\n" + stats + "# Replication\r\n" + replication);
    } else if (line == "INFO replication") {
        reply = bulk("# Replication\r\n" + replication);
    } else if (selects) {
        reply = "-ERR SELECT is not allowed from a script\r\n";
    } else if (begins("SCRIPT LOAD")) {
        const Script* const script = find_script(line.substr(12));
        QL_CHECK(script != nullptr);
        reply = bulk(script->sha);
    } else {
        reply = "+OK\r\n";
    }
    return true;
}

}  // namespace quorumlock::testing
