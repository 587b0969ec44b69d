#include "tools/cli/servers/lock_search.h"

#include <fnmatch.h>

#include <algorithm>
#include <charconv>
#include <chrono>
#include <utility>

#include <quorumlock/node.h>
#include <quorumlock/options.h>
#include <quorumlock/token.h>

#include "lib/base/bounds.h"
#include "lib/base/cause_parts.h"
#include "lib/base/text.h"
#include "lib/nodes/redis/redis_commands.h"
#include "lib/nodes/redis/redis_errors.h"
#include "lib/resp/writer.h"
#include "lib/service/slot_name.h"

namespace quorumlock::nodes {

namespace {

constexpr std::size_t kNamesInBatch = 200;
constexpr int kKeysInScan = 500;
/// After a batch, a live search leaves the server alone for this many times as long as the batch
/// took. So it takes less than 2 % of a core.
constexpr int kRest = 75;
/// A batch keeps a server busy for 0.4 to 0.9 ms. A reply that takes longer has waited for other
/// clients.
constexpr Nanos kLeastWork = std::chrono::microseconds(250);
constexpr Nanos kMostWork = std::chrono::milliseconds(1);
constexpr Nanos kConnectAgain = std::chrono::seconds(1);
/// What MEMORY USAGE reports for a lock, without its name: a value of 300 bytes, and the overhead.
constexpr std::int64_t kMaxLockBytes = 448;

/// Checks the value, because any key may have the name of a lock.
bool is_lock(std::string_view value) {
    const bool ends = value.size() == Token::kLength ||
                      (value.size() > Token::kLength && value[Token::kLength] == ' ');
    const std::string_view token = value.substr(0, Token::kLength);
    return ends && (token == kReaders.view() || Token::parse(token));
}

/// The pattern for SCAN. The server's brackets and backslashes differ from those of fnmatch(), so a
/// pattern with them is applied only here.
std::string scan_pattern(const LockSearchOptions& options, bool old_locks) {
    if (!options.every_key && !old_locks) return std::string(kCounterPrefix) + "*";
    const std::string& names = options.pattern;
    if (names.empty() || names.find_first_of("[\\") != names.npos) return "*";
    return "*" + names + "*";  // The key of a counter or of a slot contains the name.
}

bool matches(const std::string& pattern, const std::string& name) {
    return pattern.empty() || fnmatch(pattern.c_str(), name.c_str(), 0) == 0;
}

/// Whether `name` is a slot of a semaphore that matches. "gpu" and "{gpu}" have the same slots.
bool semaphore_matches(const std::string& pattern, const std::string& name) {
    const std::string stem = stem_of_slot(name);
    if (stem.empty()) return false;
    const int slot = parse_number<int>(name.substr(stem.size())).value_or(0);
    const auto is_match = [&](const std::string& semaphore) {
        return detail::slot_name(semaphore, slot) == name && matches(pattern, semaphore);
    };
    const std::string whole = stem.substr(0, stem.size() - 1);
    return is_match(whole) || is_match(whole.substr(1, whole.size() - 2));
}

}  // namespace

std::string_view LockKey::token() const noexcept { return split_value(value).token; }
std::string_view LockKey::note() const noexcept { return split_value(value).note; }
bool LockKey::lacks_note() const noexcept {
    return Token::parse(token()) && (note().empty() || note() == "readers");
}
std::string LockKey::whole_note() const {
    if (beside.empty()) return std::string(note());
    return (note().empty() ? "" : "readers ") + beside;
}

std::vector<std::string> names_of_counter(std::string_view key) {
    if (!key.starts_with(kCounterPrefix)) return {};
    const std::string_view rest = key.substr(kCounterPrefix.size());
    std::vector<std::string> names{std::string(rest)};
    if (rest.size() > 2) names.emplace_back(rest.substr(1, rest.size() - 2));
    std::erase_if(names, [key](const std::string& name) { return counter_key(name) != key; });
    return names;
}

void ask_for_key(RedisQuestions& questions, const LockSearchOptions& options,
                 const std::string& name) {
    const std::string key = options.prefix + name;
    ask_for_text(questions, options, key, "299");
    questions.ask({"PTTL", key});
    ask_for_text(questions, options, options.prefix + counter_key(key), "15");
}

void take_key_reply(std::size_t index, const resp::Value& reply, Instant now, LockKey& key) {
    switch (index) {
        case 0:
            if (key.value != reply.text) key.beside.clear();
            key.value = is_lock(reply.text) ? reply.text : std::string_view();
            break;
        case 1:
            key.end.reset();
            if (reply.integer == -2) key.value.clear();  // It has just expired.
            if (reply.integer >= 0)
                key.end = now + clamped<std::chrono::milliseconds>(reply.integer);
            break;
        default:
            key.counter = 0;
            std::from_chars(reply.text.data(), reply.text.data() + reply.text.size(), key.counter);
    }
}

LockSearch::LockSearch(NodeUri uri, std::size_t node, const LockSearchOptions& options,
                       FoundLocks& found, env::Env& env, Events& events)
    : node_(node),
      options_(options),
      found_(found),
      env_(env),
      events_(events),
      questions_(std::move(uri), options.time_limit, env, *this) {}

void LockSearch::find_names() {
    const Instant now = env_.event_now();
    if (finding() || now - find_ended_ < find_ended_ - find_began_) return;
    find_began_ = now;
    cursor_ = "0";
    wake();
}

void LockSearch::read_keys() {
    if (std::exchange(reading_, true)) return;
    last_read_.clear();
    sets_.begin_pass();
    wake();
}

void LockSearch::wake() {
    if (state_ != State::idle) return;
    state_ = State::busy;
    env_.arm(rest_, env_.event_now());
}

void LockSearch::on_connected() {
    batch_ = Batch::handshake;
    questions_.ask({"CLIENT", "SETNAME", options_.client_name});
    if (options_.old_locks) questions_.ask({"CLIENT", "NO-TOUCH", "ON"});
    if (const int database = questions_.uri().database; database != 0) {
        questions_.ask({"SELECT", resp::Decimal(database).view()});
    }
    questions_.send();
}

void LockSearch::next() {
    if (reading_ && (!finding() || ++turn_ % 4 == 0)) {
        ask_keys();
    } else if (untried_.size() >= kNamesInBatch || (!cursor_ && !untried_.empty())) {
        try_names();
    } else if (cursor_) {
        scan();
    } else {
        state_ = State::idle;
        events_.on_search_idle();
    }
}

void LockSearch::scan() {
    batch_ = Batch::scan;
    questions_.ask_for_keys({"SCAN", *cursor_, "MATCH",
                             options_.prefix + scan_pattern(options_, seeks_old_locks()), "COUNT",
                             resp::Decimal(kKeysInScan).view(), "TYPE", "string"});
    questions_.send();
}

void LockSearch::try_names() {
    const std::size_t rest = untried_.size() - std::min(untried_.size(), kNamesInBatch);
    trying_.assign(untried_.begin() + static_cast<std::ptrdiff_t>(rest), untried_.end());
    untried_.resize(rest);
    if (!touches_ || std::ranges::none_of(trying_, &Candidate::may_be_denied)) {
        (void)read_candidates();
        return;
    }
    batch_ = Batch::sieve;
    for (const Candidate& each : trying_) {
        questions_.ask({"PTTL", options_.prefix + each.name});
        if (asks_size_) questions_.ask({"MEMORY", "USAGE", options_.prefix + each.name});
    }
    sieve_replies_ = asks_size_ ? 2 : 1;
    questions_.send();
}

void LockSearch::sieve(std::size_t index, const resp::Value& reply) {
    Candidate& candidate = trying_[index / sieve_replies_];
    const bool is_size = index % sieve_replies_ == 1;
    if (is_size && reply.type == resp::Type::error && denied_by(reply.text) != Denied::key)
        asks_size_ = false;
    if (reply.type != resp::Type::integer || !candidate.may_be_denied) return;
    // The allocator rounds the name up, and the server's clock may have gone back.
    const std::int64_t most = is_size
                                  ? kMaxLockBytes + 2 * std::ssize(options_.prefix + candidate.name)
                                  : whole_ms(limits::kMaxMaxTtl + std::chrono::hours(1));
    if (reply.integer < 0 || reply.integer > most) candidate.ruled_out = true;
}

/// Returns false if none is left.
bool LockSearch::read_candidates() {
    batch_ = Batch::trial;
    std::erase_if(trying_, [](const Candidate& each) { return each.ruled_out; });
    if (trying_.empty()) return false;
    for (const Candidate& each : trying_)
        questions_.ask({"GETRANGE", options_.prefix + each.name, "0", "32"});
    questions_.send();
    return true;
}

void LockSearch::want_sets(const std::string& name, const LockKey& key) {
    if (!options_.sets || key.value.empty()) return;
    sets_.want({SetKind::line, name});
    if (const std::string stem = stem_of_slot(name); !stem.empty()) {
        sets_.want({SetKind::slots_line, stem});
    }
    if (key.lacks_note()) sets_.want_note(name, key.token());
    if (key.token() == kReaders.view()) sets_.want({SetKind::readers, name});
}

/// Returns false if none is left.
bool LockSearch::read_sets() {
    batch_ = Batch::sets;
    if (sets_.ask(questions_)) return true;
    sets_.deliver(found_, node_, env_.event_now());
    return false;
}

void LockSearch::ask_keys() {
    if (read_sets()) return;  // Those of the last batch of names.
    batch_ = Batch::keys;
    names_.clear();
    auto at = found_.by_name.upper_bound(last_read_);
    for (; at != found_.by_name.end() && names_.size() < kNamesInBatch; ++at) {
        names_.push_back(at->first);
        ask_for_key(questions_, options_, at->first);
    }
    if (names_.empty()) {
        reading_ = false;
        return next();
    }
    last_read_ = names_.back();
    questions_.send();
}

void LockSearch::on_answer(std::size_t index, const resp::Value& reply) {
    if (batch_ == Batch::handshake && index == 0) return;  // The client name is only for people.
    if (batch_ == Batch::handshake && index == 1 && options_.old_locks) {
        touches_ = reply.type == resp::Type::error;
        return;
    }
    if (batch_ == Batch::sieve) return sieve(index, reply);
    if (batch_ == Batch::sets) return sets_.on_answer(index, reply);
    if (reply.type == resp::Type::error) {
        const ServerError what = classify(reply.text).what;
        const bool is_guess = batch_ == Batch::trial && trying_[index].may_be_denied;
        if (is_guess && denied_by(reply.text) == Denied::key) return;
        // The search of another primary has this key.
        if (questions_.uri().in_cluster && what == ServerError::moved) return;
        // It is not a string, or it has moved to another member of a cluster.
        if (what != ServerError::wrongtype && what != ServerError::moved) return refuse(reply);
    }
    if (batch_ == Batch::scan) take_names(reply);
    if (batch_ == Batch::keys) take_key(index, reply);
    if (batch_ == Batch::trial && reply.type == resp::Type::string && is_lock(reply.text)) {
        FoundLock& lock = found_.by_name[trying_[index].name];
        lock.keys.resize(options_.nodes);
        lock.seen = env_.event_now();
    }
}

void LockSearch::take_names(const resp::Value& reply) {
    if (reply.type != resp::Type::array || reply.size != 2) return refuse(reply);
    cursor_ = std::string(reply.elements[0].text);
    if (cursor_ == "0") cursor_.reset();
    found_.keys_searched += kKeysInScan;
    const resp::Value& keys = reply.elements[1];
    for (std::size_t i = 0; i < keys.size; ++i) {
        if (!keys.elements[i].text.starts_with(options_.prefix)) continue;
        const std::string_view key = keys.elements[i].text.substr(options_.prefix.size());
        const bool by_counter = !options_.every_key && key.starts_with(kCounterPrefix);
        if (!by_counter && !options_.every_key && !seeks_old_locks()) continue;
        for (std::string& name :
             by_counter ? names_of_counter(key) : std::vector{options_.prefix + std::string(key)}) {
            if (!name.starts_with(options_.prefix)) continue;
            name.erase(0, options_.prefix.size());
            const bool by_name = matches(options_.pattern, name);
            const bool wanted = by_name || semaphore_matches(options_.pattern, name);
            if (!wanted || found_.by_name.contains(name)) continue;
            // A user who may read orders:* need not be allowed to read {orders:export}:0.
            untried_.push_back({std::move(name), !by_name || (!by_counter && !options_.every_key)});
        }
    }
}

void LockSearch::take_key(std::size_t index, const resp::Value& reply) {
    const auto found = found_.by_name.find(names_[index / kKeyReplies]);
    if (found == found_.by_name.end()) return;  // Forgotten meanwhile.
    LockKey& key = found->second.keys[node_];
    const Instant now = env_.event_now();
    take_key_reply(index % kKeyReplies, reply, now, key);
    if (index % kKeyReplies != 0) return;
    if (!key.value.empty()) found->second.seen = now;
    want_sets(found->first, key);
}

void LockSearch::refuse(const resp::Value& reply) {
    Cause cause{CauseClass::broken, odd_scan_text(reply)};
    if (reply.type == resp::Type::error) cause = cause_of(reply.text);
    if (classify(reply.text).what == ServerError::noperm) {
        CauseParts parts = CauseParts::of(cause);
        parts.advice =
            "to list locks a user needs +scan +getrange +pttl and the right to read the keys; if "
            "it may read some locks only, name them by a PATTERN";
        cause = parts.cause();
    }
    questions_.stop();
    on_failed(cause);
}

void LockSearch::on_batch_answered() {
    if (batch_ == Batch::sieve && read_candidates()) return;
    const Instant now = env_.event_now();
    if (batch_ == Batch::handshake) cause_ = {};
    if ((batch_ == Batch::scan || batch_ == Batch::trial) && !finding()) {
        find_ended_ = now;
        searched_ = true;
    }
    if (!options_.live) return next();
    const Nanos took = env_.now() - questions_.sent();
    quickest_ = std::min(quickest_, took);
    env_.arm(rest_, now + kRest * std::clamp(took - quickest_, kLeastWork, kMostWork));
}

void LockSearch::on_rested() {
    if (state_ == State::failed) {
        state_ = State::busy;
        start();
    } else {
        next();
    }
}

void LockSearch::on_failed(const Cause& cause) {
    state_ = State::failed;
    cause_ = cause;
    cursor_.reset();
    untried_.clear();
    reading_ = false;
    find_ended_ = find_began_;
    for (auto& [name, lock] : found_.by_name) lock.keys[node_] = {};
    for (auto& [name, set] : found_.sets) set.copies[node_] = {};
    sets_.clear();
    if (options_.live) env_.arm(rest_, env_.event_now() + kConnectAgain);
    events_.on_search_idle();
}

}  // namespace quorumlock::nodes
