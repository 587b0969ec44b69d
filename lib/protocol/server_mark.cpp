#include "lib/protocol/server_mark.h"

#include <algorithm>
#include <array>
#include <cstddef>
#include <format>
#include <utility>
#include <vector>

#include "lib/base/bounds.h"
#include "lib/base/text.h"

namespace quorumlock::protocol {

namespace {

using MarkState = ServerMark::State;
using MarkNeed = MarkDecision::Need;

constexpr std::array<std::string_view, 4> kMarkStates{"probation", "open", "restart", "failover"};
/// A date that is further ahead shows that the server's clock was set back. A nearer one may only
/// be newer than the handshake.
constexpr Nanos kLatestMarkDate = std::chrono::seconds(10);

std::string_view word_for(MarkState state) { return kMarkStates[static_cast<std::size_t>(state)]; }

std::chrono::milliseconds as_date(Nanos time) {
    return std::chrono::ceil<std::chrono::milliseconds>(std::max(time, Nanos{0}));
}

std::optional<std::chrono::milliseconds> parse_date(std::string_view word) {
    const auto ms = parse_number<std::int64_t>(word);
    if (!ms || *ms < 0) return std::nullopt;
    return as_date(clamped<std::chrono::milliseconds>(*ms));
}

MarkState event_of(const Sighting& seen) {
    return seen.was_replica ? MarkState::failover : MarkState::restart;
}

/// What the client must still ask before it can call is_in_use().
MarkNeed need_about_use(const Sighting& seen) {
    if (seen.is_over.value_or(false)) return MarkNeed::nothing;
    if (!seen.has_served) return MarkNeed::has_served;
    return *seen.has_served || seen.is_over ? MarkNeed::nothing : MarkNeed::is_over;
}

bool is_in_use(const Sighting& seen) {
    return seen.is_over.value_or(false) || seen.has_served.value_or(false);
}

/// Nothing shows a recent loss. But an address may only just have moved to this server, so its
/// former clients get the time to say so, once for each process.
MarkDecision as_new(const Sighting& seen) {
    if (const MarkNeed need = need_about_use(seen); need != MarkNeed::nothing) return {need};
    if (!is_in_use(seen)) return {.mark = {seen.server, MarkState::probation, as_date(seen.now)}};
    return {.mark = {seen.server, MarkState::open, as_date(seen.started), /*granted=*/true}};
}

/// The quarantine of `loss` is over for this client, but others may have longer locks.
MarkDecision after_old_loss(const ServerMark& loss, const Sighting& seen) {
    MarkDecision next = as_new(seen);
    next.mark.lossy = loss.lossy;
    next.mark.former = loss.former;
    next.mark.earlier = {loss.state, loss.since};
    return next;
}

ServerMark with_earlier_loss(ServerMark mark) {
    mark.state = mark.earlier->state;
    mark.since = mark.earlier->since;
    mark.earlier.reset();
    return mark;
}

/// Returns true if the former mark does not show that its server had all locks when it ended.
bool suggests_lost_locks(const std::optional<ServerMark>& former, const ServerMark& mark,
                         const Sighting& seen) {
    if (!former) return !(seen.in_cluster && seen.was_replica);
    const bool is_older = seen.predecessor && !seen.predecessor->run_id.empty() &&
                          seen.predecessor->run_id != former->server.run_id;
    return is_older ||
           (former->state == MarkState::probation && former->since + kProbation > mark.since) ||
           (former->shows_loss() && !former->ended &&
            former->quarantine_end(seen.span) > mark.since);
}

/// For a server that has no mark of its own. `former` has come from a file or from a primary, so it
/// proves that locks were taken before.
MarkDecision first_mark(const std::optional<ServerMark>& former, const Sighting& seen) {
    bool is_witness = seen.predecessor.has_value();
    // A client that was paused for long must not start a quarantine on a server that is in use.
    if (is_witness && seen.predecessor->seen + seen.span + kCutOffPrimaryGrants < seen.now) {
        if (const MarkNeed need = need_about_use(seen); need != MarkNeed::nothing) return {need};
        is_witness = !is_in_use(seen);
    }
    // A member that restarts after its promotion has only a history from its file to show for it.
    const bool may_be_successor =
        seen.in_cluster && !former && !seen.was_replica && !seen.server.history.empty();
    if (seen.was_replica && !seen.replicas) return {MarkNeed::replicas};
    // Without a date, a history alone would quarantine each primary that was ever promoted.
    const bool shows_promotion = seen.was_replica && !seen.replicas->are_hidden;
    if (!former && !is_witness && !shows_promotion && !may_be_successor) {
        // A memo has no date, so it counts only where the server's start gives one.
        if (seen.was_replica || seen.started + seen.span <= seen.now) return as_new(seen);
        if (!seen.has_lost) return {MarkNeed::has_lost};
        if (!*seen.has_lost) return as_new(seen);
    }

    // The predecessor may have granted locks until its address moved to this server.
    Nanos event = is_witness ? seen.now : seen.started;
    // A promotion disconnects all replicas, so it is older than their connections.
    if (seen.was_replica) event = seen.now - seen.replicas->oldest;
    ServerMark mark{seen.server, event_of(seen), as_date(event)};
    if (may_be_successor) mark.state = MarkState::failover;
    if (seen.was_replica && former) mark.former = former->server.run_id;
    // A restart soon after a promotion must not shorten the time added for the former primary.
    if (former && former->state == MarkState::failover && !former->ended &&
        former->since + kCutOffPrimaryGrants > mark.since)
        mark.state = MarkState::failover;
    mark.lossy = suggests_lost_locks(former, mark, seen);
    if (!is_witness && mark.quarantine_end(seen.span) <= seen.now)
        return after_old_loss(mark, seen);
    if (!is_witness && !former) {
        if (!seen.is_over) return {MarkNeed::is_over};
        if (*seen.is_over) return as_new(seen);
    }
    return {.mark = std::move(mark)};
}

/// The quarantine counts from when the predecessor last granted locks, so a late client does not
/// restart it.
void report_predecessor(ServerMark& mark, const Sighting& seen) {
    const std::chrono::milliseconds last = as_date(std::min(seen.predecessor->seen, seen.now));
    if (mark.ended && last <= *mark.ended) return;
    const bool is_news = !mark.shows_loss() || last > mark.since;
    if (!mark.shows_loss() || mark.ended) mark.lossy = true;
    if (is_news && seen.now >= mark.since + seen.span) mark.granted |= mark.shows_loss();
    mark.state = std::max(mark.state, event_of(seen));
    mark.since = std::max(mark.since, last);
    mark.ended.reset();
    mark.earlier.reset();
}

}  // namespace

std::optional<ServerMark> ServerMark::parse(std::string_view text) {
    const std::vector<std::string_view> words = split(text, ' ');
    if (words.size() < 4) return std::nullopt;
    const auto* const state = std::ranges::find(kMarkStates, words[2]);
    const auto since = parse_date(words[3]);
    if (state == kMarkStates.end() || !since) return std::nullopt;
    ServerMark mark{{std::string(words[0]), std::string(words[1] == "-" ? "" : words[1])},
                    static_cast<State>(state - kMarkStates.begin()),
                    *since};
    for (std::size_t i = 4; i < words.size(); ++i) {
        const Cut flag = cut(words[i], '=');
        if (flag.before == "granted") mark.granted = true;
        if (flag.before == "lossy") mark.lossy = true;
        if (flag.before == "ended") mark.ended = parse_date(flag.after);
        if (flag.before == "former") mark.former = flag.after;
        const auto date = parse_date(flag.after);
        if (!date || mark.shows_loss()) continue;
        if (flag.before == "restart") mark.earlier = {State::restart, *date};
        if (flag.before == "failover") mark.earlier = {State::failover, *date};
    }
    return mark;
}

std::string ServerMark::text() const {
    return std::format(
        "{} {} {} {}{}{}{}{}{}", server.run_id, server.history.empty() ? "-" : server.history,
        word_for(state), since.count(), granted ? " granted" : "", lossy ? " lossy" : "",
        ended ? std::format(" ended={}", ended->count()) : "",
        former.empty() ? "" : " former=" + former,
        earlier ? std::format(" {}={}", word_for(earlier->state), earlier->since.count()) : "");
}

Nanos ServerMark::quarantine_end(Nanos span) const noexcept {
    return since + span + (state == State::failover ? kCutOffPrimaryGrants : Nanos{0});
}

MarkDecision next_mark(const std::optional<ServerMark>& stored, const std::optional<OwnMark>& own,
                       const Sighting& seen) {
    const bool has_own = own && seen.server.is_named_in(own->mark.server);
    const bool is_marked = stored && seen.server.is_named_in(stored->server);
    MarkDecision next;
    if (is_marked) {
        next.mark = has_own ? merged(*stored, *own) : *stored;
    } else if (has_own) {
        next.mark = own->mark;
    } else {
        next = first_mark(stored, seen);
        if (next.need != MarkNeed::nothing) return next;
    }
    ServerMark& mark = next.mark;
    if (mark.earlier && with_earlier_loss(mark).quarantine_end(seen.span) > seen.now)
        mark = with_earlier_loss(mark);
    if (mark.since > seen.now + kLatestMarkDate) mark.since = as_date(seen.now);
    // A history or the mark of another process warns later programs too, so holders can renew on a
    // full server.
    const bool is_unwarned = mark.state == MarkState::probation || mark.state == MarkState::restart;
    next.must_be_stored =
        !has_own && (is_marked ? mark.state == MarkState::probation : !stored && is_unwarned);
    if (seen.predecessor) report_predecessor(mark, seen);
    // So the first client after a quarantine writes the mark, and leaves the memo `over` with it.
    if (!has_own && mark.shows_loss() && mark.quarantine_end(seen.span) <= seen.now)
        mark.granted = true;
    if (mark.state != MarkState::probation) return next;
    const bool ends_probation = seen.has_waited || seen.now >= mark.since + kProbation;
    if (ends_probation) mark.state = MarkState::open;
    if (ends_probation || seen.goes_ahead) mark.granted = true;
    return next;
}

ServerMark merged(ServerMark stored, const OwnMark& own) {
    const ServerMark& known = own.mark;
    if (known.state > stored.state && !stored.shows_loss()) {
        // The mark was deleted, and a client that knows less has written it again.
        stored.since = known.since;
        stored.ended = known.ended;
    } else if (!own.is_stored && known.shows_loss() && known.since > stored.since) {
        stored.since = known.since;
        if (stored.ended < known.since) stored.ended.reset();
    }
    stored.state = std::max(stored.state, known.state);
    if (stored.shows_loss()) stored.earlier.reset();
    stored.granted |= known.granted;
    stored.lossy |= known.lossy;
    if (stored.former.empty()) stored.former = known.former;
    return stored;
}

Memo memo_for(const ServerMark& mark, bool is_quarantined) {
    if (mark.shows_loss()) return is_quarantined && !mark.ended ? Memo::lost : Memo::over;
    return mark.state == MarkState::open ? Memo::over : Memo::none;
}

ServerMark ended_at(ServerMark mark, Nanos now) {
    mark.ended = std::max(as_date(now), mark.since);
    mark.granted = true;
    return mark;
}

}  // namespace quorumlock::protocol
