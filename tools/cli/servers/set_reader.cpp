#include "tools/cli/servers/set_reader.h"

#include <cstdlib>
#include <utility>

#include <quorumlock/token.h>

#include "lib/base/text.h"
#include "lib/nodes/redis/redis_commands.h"
#include "lib/service/line_key.h"

namespace quorumlock::nodes {

namespace {

constexpr std::size_t kMembersInPage = 200;
/// The work of a batch, in simple commands, and that of a page.
constexpr std::size_t kBatchWork = 600, kPageWork = 30;
/// More than any set of ours has. Another program's set is left unread.
constexpr std::size_t kMaxMembers = 200'000;

}  // namespace

void SetReader::want(const SetName& name) {
    if (name.first == SetKind::slots_line && !lines_read_.insert(name.second).second) return;
    const auto [set, added] = sets_.try_emplace(name);
    if (added) unasked_.push_back({Asks::existence, set});
}

void SetReader::want_note(const std::string& lock, std::string_view token) {
    unasked_.push_back({Asks::holder, sets_.end(), holders_.size()});
    holders_.push_back({lock, std::string(token)});
}

std::string SetReader::note_key_of(const Question& question) const {
    const std::string& prefix = options_.prefix;
    if (question.what == Asks::holder) {
        const Holder& holder = holders_[question.rank];
        return prefix + note_key(prefix + holder.lock, holder.token);
    }
    const auto& [name, copy] = *question.set;
    const std::string& member = copy.members[question.rank].name;
    if (name.first == SetKind::readers) return prefix + note_key(prefix + name.second, member);
    return key_of(name) + ":" + member + "#note";
}

std::string SetReader::key_of(const SetName& name) const {
    const std::string resource = options_.prefix + name.second;
    if (name.first == SetKind::readers) return options_.prefix + readers_key(resource);
    std::string key;
    if (name.first == SetKind::line) {
        detail::make_line_key(key, options_.prefix, resource);
    } else {
        detail::make_slots_line_key(key, options_.prefix, resource);
    }
    return key;
}

bool SetReader::ask(RedisQuestions& questions) {
    asked_.clear();
    for (std::size_t work = 0; work < kBatchWork && !unasked_.empty(); unasked_.pop_front()) {
        const auto& [what, set, rank] = asked_.emplace_back(unasked_.front());
        work += what == Asks::page ? kPageWork : 1;
        if (what == Asks::existence) {
            questions.ask({"PTTL", key_of(set->first)});  // It needs no +zrange while nobody waits.
        } else if (what == Asks::page) {
            questions.ask({"ZRANGE", key_of(set->first), std::to_string(rank),
                           std::to_string(rank + kMembersInPage - 1), "WITHSCORES"});
        } else {
            ask_for_text(questions, options_, note_key_of(asked_.back()), "319");
        }
    }
    if (asked_.empty()) return false;
    questions.send();
    return true;
}

void SetReader::on_answer(std::size_t index, const resp::Value& reply) {
    const Question& question = asked_[index];
    if (question.what == Asks::holder) {
        if (reply.type == resp::Type::string) holders_[question.rank].note = reply.text;
        return;
    }
    SetCopy& copy = question.set->second;
    if (question.what == Asks::page) {
        take_page(question, reply);
    } else if (question.what == Asks::note) {
        if (reply.type == resp::Type::string) copy.members[question.rank].note = reply.text;
    } else if (reply.type == resp::Type::integer) {
        copy.read = reply.integer == -2;
        if (!copy.read) unasked_.push_back({Asks::page, question.set});
    }
}

void SetReader::take_page(const Question& question, const resp::Value& reply) {
    if (reply.type != resp::Type::array || question.rank >= kMaxMembers) return;
    SetCopy& copy = question.set->second;
    for (std::size_t i = 0; i + 1 < reply.size; i += 2) {
        const double score = std::strtod(std::string(reply.elements[i + 1].text).c_str(), nullptr);
        if (!(score > -9e15 && score < 9e15)) continue;
        if (question.set->first.first != SetKind::readers || Token::parse(reply.elements[i].text)) {
            unasked_.push_back({Asks::note, question.set, copy.members.size()});
        }
        copy.members.push_back(
            {std::string(reply.elements[i].text), static_cast<std::int64_t>(score)});
    }
    copy.read = reply.size < 2 * kMembersInPage;
    if (!copy.read) unasked_.push_back({Asks::page, question.set, question.rank + kMembersInPage});
}

void SetReader::deliver(FoundLocks& found, std::size_t node, Instant now) {
    for (auto& [name, copy] : sets_) {
        FoundSet& set = found.sets[name];
        set.copies.resize(options_.nodes);
        set.copies[node] = std::move(copy);
        set.seen = now;
    }
    for (Holder& holder : holders_) {
        const auto lock = found.by_name.find(holder.lock);
        if (lock != found.by_name.end() && lock->second.keys[node].token() == holder.token)
            lock->second.keys[node].beside = std::move(holder.note);
    }
    clear();
}

void SetReader::clear() {
    unasked_.clear();
    asked_.clear();
    sets_.clear();
    holders_.clear();
}

void ask_for_text(RedisQuestions& questions, const LockSearchOptions& options, std::string_view key,
                  std::string_view last) {
    if (!options.as_client) {
        questions.ask({"GETRANGE", key, "0", last});
    } else {
        questions.ask({"GET", key});
    }
}

std::string stem_of_slot(std::string_view name) {
    const std::size_t colon = name.rfind(':');
    const bool is_slot = colon != name.npos && name.find('{') < colon && name.size() - colon <= 4 &&
                         parse_number<unsigned>(name.substr(colon + 1));
    return std::string(is_slot ? name.substr(0, colon + 1) : "");
}

}  // namespace quorumlock::nodes
