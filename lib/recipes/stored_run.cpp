#include "lib/recipes/stored_run.h"

#include <algorithm>
#include <array>
#include <chrono>

#include <quorumlock/detail/job_turn.h>

#include "lib/base/bounds.h"
#include "lib/base/text.h"

namespace quorumlock::detail {

namespace {

constexpr std::string_view kRecordInfix = "#quorumlock:";
constexpr std::string_view kRunFormat = "run1";
/// A server returns only 300 bytes of a record, which include its expiry.
constexpr std::size_t kMaxRunText = 280;
constexpr std::size_t kMaxShownKey = 72;

std::string record_name(std::string_view job, std::string_view kind) {
    return std::string(job).append(kRecordInfix).append(kind);
}

/// Percent-encodes a run key. Braces in particular would change the Redis key's hash slot and its
/// prefix, on which permissions depend.
std::string escaped_key(std::string_view key, std::size_t most = std::string::npos) {
    std::string text;
    for (const char c : key) {
        if (text.size() >= most) return text + "...";
        const bool plain = c > ' ' && c < 0x7f && c != '%' && c != '#' && c != '{' && c != '}';
        text += plain ? std::string(1, c) : "%" + to_hex(static_cast<unsigned char>(c), 2);
    }
    return text;
}

std::string ms_text(Nanos time) {
    return std::to_string(std::chrono::floor<std::chrono::milliseconds>(time).count());
}

std::optional<Nanos> ms_in(std::string_view text) {
    const auto ms = parse_number<std::int64_t>(text);
    if (!ms) return std::nullopt;
    return clamped<std::chrono::milliseconds>(*ms);
}

/// The same for a length of time. Any sum of a record's times stays far from an overflow.
std::optional<Nanos> span_in(std::string_view text) {
    const auto span = ms_in(text);
    if (!span || *span < Nanos{0} || *span > kLongestTime / 5) return std::nullopt;
    return span;
}

std::optional<RunOutcome> outcome_in(std::string_view text) {
    for (const RunOutcome each :
         {RunOutcome::running, RunOutcome::succeeded, RunOutcome::failed, RunOutcome::abandoned}) {
        if (text == run_outcome_name(each)) return each;
    }
    return std::nullopt;
}

}  // namespace

std::string last_name(std::string_view job) { return record_name(job, "last"); }
std::string success_name(std::string_view job) { return record_name(job, "success"); }
std::string failure_name(std::string_view job) { return record_name(job, "failure"); }

std::string history_name(std::string_view job, std::uint64_t number) {
    return record_name(job, std::to_string(number % JobHistory::kMaxRuns));
}

std::vector<std::string> history_names(const std::string& job) {
    std::vector<std::string> names{job, last_name(job), success_name(job), failure_name(job)};
    for (std::size_t i = 0; i < JobHistory::kMaxRuns; ++i) names.push_back(history_name(job, i));
    return names;
}

std::string key_name(std::string_view job, std::string_view key) {
    return record_name(job, "key=" + escaped_key(key));
}

bool is_key_name(std::string_view name) {
    return name.substr(job_of_record(name).size()).starts_with(key_name("", ""));
}

std::string key_hash(std::string_view key) { return to_hex(stable_hash(key), 16); }

std::string key_lock_name(std::string_view job, std::string_view hash) {
    return record_name(job, "run=").append(hash);
}

std::string numbering_lock_name(std::string_view job) { return record_name(job, "number"); }

std::string_view job_of_record(std::string_view name) noexcept {
    return name.substr(0, name.rfind(kRecordInfix));
}

bool has_whole_key(const StoredRun& run) {
    return !run.key.empty() && escaped_key(run.key).size() <= kMaxShownKey;
}

/// "run1 NUMBER ID OUTCOME EXIT_CODE LIFE WAITED DURATION PERIOD COUNTS STARTED =KEY BY". Times are
/// in ms, and "-" is no value. LIFE is the time from the invocation to the end of the mark. The
/// ID of a parallel run ends in "@KEY_HASH".
nodes::Mark mark_of(const StoredRun& run, Instant until) {
    std::string text(kRunFormat);
    const auto add = [&text](std::string_view field) { text.append(" ").append(field); };
    add(std::to_string(run.number));
    add(run.key_hash.empty() ? run.id : run.id + "@" + run.key_hash);
    add(run_outcome_name(run.outcome));
    add(run.exit_code ? std::to_string(*run.exit_code) : "-");
    add(ms_text(until - run.invoked));
    add(ms_text(run.waited));
    add(run.duration ? ms_text(*run.duration) : "-");
    add(ms_text(run.period));
    add(ms_text(run.counts));
    add(ms_text(run.started));
    add("=" + escaped_key(run.key, kMaxShownKey));
    add(printable(run.by, kMaxRunText - std::min(text.size() + 1, kMaxRunText)));
    return {until, std::move(text)};
}

std::optional<StoredRun> stored_run_in(const nodes::Mark& mark) {
    std::array<std::string_view, 12> fields;
    std::string_view rest = mark.text;
    for (std::string_view& field : fields) {
        const Cut next = cut(rest, ' ');
        field = next.before;
        rest = next.after;
    }
    const auto number = parse_number<std::uint64_t>(fields[1]);
    const auto outcome = outcome_in(fields[3]);
    const auto life = ms_in(fields[5]), started = ms_in(fields[10]);
    const auto waited = span_in(fields[6]), period = span_in(fields[8]);
    const auto counts = span_in(fields[9]);
    if (fields[0] != kRunFormat || !number || !outcome || !life || *life < Nanos{0} || !waited ||
        !period || !counts || !started) {
        return std::nullopt;
    }
    return StoredRun{.number = *number,
                     .id = std::string(cut(fields[2], '@').before),
                     .key_hash = std::string(cut(fields[2], '@').after),
                     .outcome = *outcome,
                     .exit_code = parse_number<int>(fields[4]),
                     .invoked = mark.until - *life,
                     .waited = *waited,
                     .duration = span_in(fields[7]),
                     .period = *period,
                     .counts = *counts,
                     .started = *started,
                     .key = percent_decoded(cut(fields[11], '=').after).value_or(""),
                     .by = printable(std::string(rest))};
}

nodes::Mark plain_mark_of(const Run& run, Instant now) {
    return {now + run.counts_for, ms_text(run.started) + " " + run.by};
}

Run plain_run_in(const nodes::Mark& mark, Instant now) {
    const Cut text = cut(mark.text, ' ');
    const auto started = ms_in(text.before);
    return {std::string(started ? text.after : mark.text), started.value_or(Nanos{0}),
            mark.until - now};
}

StoredRun stored_run_of_plain(const nodes::Mark& mark, Instant now, Nanos wall) {
    const Run run = plain_run_in(mark, now);
    // This format can be dated only by the wall clocks. That affects the displayed age, but which
    // callers skip depends only on the expiry.
    const Nanos age = std::clamp(wall - run.started, Nanos{0}, kLongestPeriod);
    const Instant invoked = std::min(now - age, mark.until - std::chrono::milliseconds(1));
    return {.id = "at" + ms_text(run.started),
            .outcome = RunOutcome::succeeded,
            .invoked = invoked,
            .counts = mark.until - invoked,
            .started = run.started,
            .by = run.by};
}

}  // namespace quorumlock::detail
