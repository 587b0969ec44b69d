#include "tests/sim/checkers/ledger.h"

#include <algorithm>

#include <quorumlock/token.h>

#include "lib/base/token_family.h"

namespace quorumlock::sim {

namespace {

const char* word_for(Vote::State state) {
    switch (state) {
        case Vote::State::none:
            return "never";
        case Vote::State::present:
            return "held";
        case Vote::State::ghost:
            return "taken away by ourselves";
        case Vote::State::lapsed:
            return "run out";
        case Vote::State::excused:
            return "excused";
    }
    return "";
}

}  // namespace

Attempt* Ledger::find(std::string_view token) noexcept {
    // A key's value may have the holder's note after the token.
    token = token.substr(0, Token::kLength);
    if (token.ends_with(detail::kAnyDigit)) {
        const auto is_meant = [token](const Attempt& each) {
            return detail::token_matches(token, each.token);
        };
        const auto meant = std::find_if(attempts_.rbegin(), attempts_.rend(), is_meant);
        return meant == attempts_.rend() ? nullptr : &*meant;
    }
    const auto found = by_token_.find({hash_of(token), token});
    return found == by_token_.end() ? nullptr : found->second;
}

Attempt& Ledger::open(std::string_view token, int resource) {
    Attempt& attempt = attempts_.emplace_back();
    attempt.token = token.substr(0, Token::kLength);
    attempt.resource = resource;
    by_token_.insert({{hash_of(attempt.token), attempt.token}, &attempt});
    return attempt;
}

Attempt* Ledger::last_held(int resource) noexcept {
    constexpr int kNewest = 64;
    int looked_at = 0;
    for (auto it = attempts_.rbegin(); it != attempts_.rend() && looked_at < kNewest; ++it) {
        ++looked_at;
        if (it->resource == resource && it->process >= 0 && it->belief != nullptr) return &*it;
    }
    return nullptr;
}

int Ledger::resource(std::string_view name) const noexcept {
    for (std::size_t i = 0; i < plan_.resources.size(); ++i) {
        if (plan_.resources[i] == name) return static_cast<int>(i);
    }
    return -1;
}

void Ledger::taint_all(int node, bool on, Time at) noexcept {
    tainting_[static_cast<std::size_t>(node)] += on ? 1 : -1;
    taint(node, at);
}

bool Ledger::tainted(int node, const Vote& vote) const noexcept {
    return vote.cut_short || tainted_since(node, vote.applied);
}

bool Ledger::tainted_since(int node, Time since) const noexcept {
    const auto i = static_cast<std::size_t>(node);
    return tainting_[i] > 0 || tainted_[i] > since;
}

void Ledger::expire(Vote& vote, int node) const noexcept {
    vote.state = Vote::State::lapsed;
    if (tainted(node, vote)) vote.end(excuse::kFastClock);
}

bool Ledger::live(Attempt& attempt, int node, Time now) noexcept {
    Vote& vote = attempt.votes[static_cast<std::size_t>(node)];
    if (vote.state != Vote::State::present && vote.state != Vote::State::ghost) return false;
    if (server(node).wall_at(now) < vote.expires) return true;
    expire(vote, node);
    return false;
}

bool Ledger::there(const Attempt& attempt, int node) noexcept {
    const Vote& vote = attempt.votes[static_cast<std::size_t>(node)];
    return vote.there && server(node).wall() < vote.expires;
}

int Ledger::backed(Attempt& attempt, Time now) noexcept {
    int count = 0;
    for (int node = 0; node < nodes(); ++node) {
        const bool held = live(attempt, node, now);
        const Vote& vote = attempt.votes[static_cast<std::size_t>(node)];
        if (held || vote.state == Vote::State::excused) ++count;
    }
    return count;
}

int Ledger::count(const Attempt& attempt, Vote::State state) const noexcept {
    int some = 0;
    for (const Vote& vote : attempt.votes) some += vote.state == state ? 1 : 0;
    return some;
}

std::string Ledger::votes(Attempt& attempt, Time now) {
    std::string text;
    for (int node = 0; node < nodes(); ++node) {
        live(attempt, node, now);
        text += (node == 0 ? "" : ", ") + server(node).name() + " " +
                word_for(attempt.votes[static_cast<std::size_t>(node)].state);
    }
    return text;
}

}  // namespace quorumlock::sim
