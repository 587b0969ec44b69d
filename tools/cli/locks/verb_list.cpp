// list: all locks and their holders, on all servers together.
#include <sys/ioctl.h>
#include <unistd.h>

#include <CLI/CLI.hpp>
#include <nlohmann/json.hpp>

#include <algorithm>
#include <cstdio>
#include <functional>
#include <iterator>
#include <limits>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "lib/base/text.h"
#include "lib/service/settings.h"
#include "tools/cli/bench/progress.h"
#include "tools/cli/common/durations.h"
#include "tools/cli/common/number_option.h"
#include "tools/cli/common/output.h"
#include "tools/cli/common/own_loop.h"
#include "tools/cli/common/table.h"
#include "tools/cli/locks/held_locks.h"
#include "tools/cli/locks/locks_table.h"
#include "tools/cli/servers/lock_searches.h"
#include "tools/cli/verbs.h"

namespace quorumlock::cli {
namespace {

using nlohmann::ordered_json;

struct ListFlags {
    std::string pattern, holder, longer_than, interval;
    bool minorities = false, every_key = false;
    std::size_t limit = 1000;
};

struct ListTerms {
    nodes::LockSearchOptions search;
    LockFilter filter;
    std::size_t limit = 0;
    Nanos interval{0};  ///< 0: only once.
    bool json = false;
};

/// Zero if stdout is not a terminal.
winsize terminal_size() {
    winsize size{};
    const bool known =
        ::isatty(STDOUT_FILENO) != 0 && ::ioctl(STDOUT_FILENO, TIOCGWINSZ, &size) == 0;
    return known && size.ws_row > 0 && size.ws_col > 0 ? size : winsize{};
}

/// What people are shown.
struct Listing {
    std::vector<HeldLock> locks;
    std::vector<std::string> notes;  ///< About the filter and the table.
};

Listing listing_of(std::vector<HeldLock> locks) {
    const auto count = [&locks](Doubt doubt) {
        const auto number = std::ranges::count(locks, doubt, &HeldLock::doubt);
        return number == 0 ? "" : std::to_string(number) + (number == 1 ? " lock" : " locks");
    };
    const std::string young = count(Doubt::age), unnamed = count(Doubt::holder);
    std::erase_if(locks, [](const HeldLock& lock) { return lock.doubt == Doubt::holder; });
    std::vector<std::string> notes;
    if (!young.empty()) notes.push_back(young + " of unknown or inexact age may be younger");
    if (!unnamed.empty()) {
        notes.push_back(unnamed + " left out: --holder cannot judge a holder without a label");
    }
    std::ranges::move(table_notes(locks), std::back_inserter(notes));
    if (!unnamed.empty() && std::ranges::count(notes, kLabelAdvice) == 0) {
        notes.emplace_back(kLabelAdvice);
    }
    return {std::move(locks), std::move(notes)};
}

/// Prints the locks that the searches find, once or at an interval.
class LockList {
  public:
    explicit LockList(ListTerms terms) : terms_(std::move(terms)) {}

    /// Returns when all servers have been searched or have failed. With an interval, returns when
    /// stdout can no longer be written.
    Result<void> run(const std::vector<std::string>& uris) {
        if (auto opened = loop_.open(); !opened) return opened;
        count_ = uris.size();
        if (auto started = searches_.start(uris, loop_.env()); !started) return started;
        if (terms_.interval > Nanos{0}) {
            loop_.env().arm(next_, loop_.env().event_now() + terms_.interval);
            loop_.run();
        } else {
            const Progress progress(found_.keys_searched, "keys searched");
            loop_.run();
        }
        return {};
    }

    /// Reports on the nodes that did not answer.
    std::vector<NodeReport> unresponsive() const {
        std::vector<NodeReport> all;
        for (const auto& each : searches_.servers()) {
            if (each.cause.kind == CauseClass::none) continue;
            all.push_back({each.label, NodeVote::failed, each.cause.text, {}, each.cause.parts});
        }
        return all;
    }
    Result<void> need_answers() const {
        std::vector<NodeReport> missing = unresponsive();
        const std::size_t answered = count_ - missing.size();
        if (answered >= quorum_of(count_)) return {};
        return too_few(answered, count_, "answered", std::move(missing));
    }

    /// Prints everything that is known now. Returns false if stdout cannot be written.
    bool print_once() {
        if (terms_.json) return print_json(json_of(held()));
        Listing listing = listing_of(held());
        const std::string table = table_of(listing, terms_.limit, {terminal_size().ws_col});
        if (!print_text(table)) return false;
        if (table != table_of(listing, terms_.limit, {})) {
            listing.notes.emplace_back("cut to fit the terminal; to see everything, add | cat");
        }
        for (const std::string& note : notes(listing, terms_.limit)) {
            std::fprintf(stderr, "quorumlock: list: %s\n", note.c_str());
        }
        return true;
    }

  private:
    void on_idle() {
        if (terms_.interval == Nanos{0}) {
            loop_.end();
        } else if (!shown_) {
            show();
        }
    }

    void show() {
        shown_ = true;
        if (!(terms_.json ? print_once() : print_frame())) return loop_.end();
        // Remember names for a while: a lock that is taken again and again is free at times.
        constexpr Nanos kRemembered = std::chrono::minutes(1);
        const Instant now = loop_.env().event_now();
        std::erase_if(found_.by_name,
                      [&](const auto& each) { return now - each.second.seen > kRemembered; });
        std::erase_if(found_.sets,
                      [&](const auto& each) { return now - each.second.seen > kRemembered; });
        searches_.refresh();
        loop_.env().arm(next_, now + terms_.interval);
    }

    /// On a terminal, replaces the last frame, and is not larger than the terminal.
    bool print_frame() {
        Listing listing = listing_of(held());
        const winsize size = terminal_size();
        if (size.ws_row == 0) return print_text(frame_of(listing, terms_.limit, 0) + "\n");

        const std::size_t height = std::max<std::size_t>(size.ws_row, 2) - 1;  // And the cursor.
        const auto too_high = [height](const std::string& text) {
            return static_cast<std::size_t>(std::ranges::count(text, '\n')) > height;
        };
        std::size_t most = std::min(terms_.limit, height);
        std::string text = frame_of(listing, most, size.ws_col);
        if (too_high(text)) {
            // Those with the most waiters matter most, and then the oldest.
            std::ranges::stable_sort(listing.locks, std::greater{}, [](const HeldLock& lock) {
                return std::pair(lock.waiters ? lock.waiters->calls : 0,
                                 lock.holders.front().age.most);
            });
            do {
                text = frame_of(listing, most, size.ws_col);
            } while (too_high(text) && --most > 0);
        }
        std::string frame;
        if (lines_ > 0) frame = "\033[" + std::to_string(lines_) + "A\033[J";
        const std::vector<std::string_view> lines = split(text, '\n');
        lines_ = std::min(lines.size() - 1, height);
        for (std::size_t i = 0; i < lines_; ++i) {
            frame.append(first_columns(lines[i], size.ws_col)).append("\n");
        }
        return print_text(frame);
    }

    /// `columns`: 0 if there is no limit.
    std::string frame_of(const Listing& listing, std::size_t most, std::size_t columns) const {
        std::string text = table_of(listing, most, {columns, columns > 0});
        for (const std::string& note : notes(listing, most)) {
            text += columns > 0 ? wrapped(note, columns) : note + "\n";
        }
        return text;
    }

    std::vector<HeldLock> held() {
        return held_locks(found_, loop_.env().event_now(), loop_.env().wall_now(), terms_.filter);
    }

    std::string table_of(const Listing& listing, std::size_t most, TableRoom room) const {
        if (listing.locks.empty()) {
            return listing.notes.empty() ? "no locks found\n" : "no lock with a label matches\n";
        }
        return locks_table(listing.locks, most, count_, unresponsive().size(), room);
    }

    /// Notes for people, besides the table.
    std::vector<std::string> notes(const Listing& listing, std::size_t shown) const {
        const std::size_t locks = listing.locks.size();
        std::vector<std::string> all;
        if (locks > shown) {
            all.push_back("and " + std::to_string(locks - shown) + " more" +
                          (shown == terms_.limit ? "; to see them, add --limit 0" : ""));
        }
        for (const NodeReport& node : unresponsive()) {
            all.push_back(one_line(node.node) + " has no vote: " + one_line(node.cause));
        }
        if (auto enough = need_answers(); !enough) all.push_back(enough.error().message());
        const bool searching = std::ranges::any_of(searches_.servers(), [](const auto& each) {
            return each.cause.kind == CauseClass::none && !each.searched;
        });
        if (searching) all.emplace_back("still searching for locks");
        all.insert(all.end(), listing.notes.begin(), listing.notes.end());
        return all;
    }

    /// A script may break all "locks", so those that only may match are apart.
    ordered_json json_of(std::vector<HeldLock> all) const {
        std::vector<HeldLock> locks, unjudged;
        for (HeldLock& lock : all) {
            (lock.doubt == Doubt::none ? locks : unjudged).push_back(std::move(lock));
        }
        ordered_json object{{"answered", count_ - unresponsive().size()},
                            {"quorum", quorum_of(count_)},
                            {"locks", locks_json(locks, terms_.limit)},
                            {"more", locks.size() - std::min(locks.size(), terms_.limit)}};
        object["unjudged"] = locks_json(unjudged, terms_.limit);
        object["more_unjudged"] = unjudged.size() - std::min(unjudged.size(), terms_.limit);
        for (const auto& each : searches_.servers()) {
            const bool answered = each.cause.kind == CauseClass::none;
            ordered_json node{{"node", each.label}, {"answered", answered}};
            if (!answered) node["cause"] = one_line(each.cause.text);
            object["nodes"].push_back(std::move(node));
        }
        return object;
    }

    const ListTerms terms_;
    OwnLoop loop_;
    nodes::FoundLocks found_;
    LockSearches searches_{terms_.search, found_, [this] { on_idle(); }};
    std::size_t count_ = 0;  ///< Of servers.
    env::TimerOf<&LockList::show> next_{*this};
    bool shown_ = false;
    std::size_t lines_ = 0;  ///< In the last frame.
};

Result<ListTerms> terms_of(const ListFlags& flags, const ServiceOptions& options) {
    ListTerms terms;
    terms.search = {.time_limit = options.connect_timeout,
                    .client_name = options.client_name,
                    .pattern = flags.pattern,
                    .every_key = flags.every_key,
                    .old_locks = true,
                    .live = !flags.interval.empty(),
                    .prefix = options.prefix,
                    .sets = true};
    terms.filter.holder = flags.holder;
    terms.filter.minorities = flags.minorities;
    terms.limit = flags.limit != 0 ? flags.limit : std::numeric_limits<std::size_t>::max();
    if (!flags.longer_than.empty()) {
        const auto longer =
            parse_duration("--longer-than", flags.longer_than, {Nanos{0}, limits::kMaxWait});
        if (!longer) return longer.error();
        terms.filter.longer_than = *longer;
    }
    if (!flags.interval.empty()) {
        const auto interval = parse_duration(
            "--watch", flags.interval, {std::chrono::milliseconds(100), std::chrono::hours(1)});
        if (!interval) return interval.error();
        terms.interval = *interval;
    }
    return terms;
}

int run_list(const Context& context, ListFlags flags) {
    // In "--watch 'orders:*'" the parser takes the pattern for the interval.
    const bool is_interval = flags.interval.find_first_of("0123456789-") == 0;
    if (!flags.interval.empty() && !is_interval && flags.pattern.empty()) {
        flags.pattern = std::exchange(flags.interval, "2s");
    }
    auto settings = context.settings();
    if (!settings) return context.fail("list", settings.error());
    const auto checked = detail::check_options(settings->service);
    if (!checked) return context.fail("list", checked.error());
    auto terms = terms_of(flags, settings->service);
    if (!terms) return context.fail("list", terms.error());
    terms->json = context.json;
    const bool live = terms->search.live;
    LockList list(*std::move(terms));
    if (auto ran = list.run(settings->nodes); !ran) return context.fail("list", ran.error());
    if (live) return context.not_written("list");
    if (auto enough = list.need_answers(); !enough) return context.fail("list", enough.error());
    return list.print_once() ? kOk : context.not_written("list");
}

}  // namespace

void add_list(CLI::App& app, Context& context) {
    auto flags = std::make_shared<ListFlags>();
    CLI::App* verb = app.add_subcommand("list", "Show all locks and their holders");
    verb->add_option("PATTERN", flags->pattern,
                     "only locks and semaphores with such names, e.g. 'orders:*'");
    verb->add_option("--holder", flags->holder, "only locks whose holder contains TEXT")
        ->type_name("TEXT");
    verb->add_option("--longer-than", flags->longer_than,
                     "only locks that are or may be held for longer than this")
        ->type_name("DURATION");
    verb->add_option("--watch", flags->interval, "show them again every INTERVAL")
        ->type_name("[INTERVAL]")
        ->expected(0, 1)
        ->default_str("2s");
    verb->add_option("--limit", flags->limit, "show at most N locks; 0: all [1000]")
        ->transform(decimal_within(std::size_t{0}, std::size_t{1'000'000'000}))
        ->type_name("N");
    verb->add_flag("--all", flags->minorities,
                   "also what only a minority of the servers has, such as a lost lock's keys");
    verb->add_flag("--every-key", flags->every_key,
                   "with --watch: look at every key each time, to find new locks without a fencing "
                   "token too");
    verb->footer(
        "The holder has the last fencing token or a smaller one. The next one gets a larger one.\n"
        "It checks every string key that matches PATTERN. On a server with\n"
        "millions of other keys, give a PATTERN.\n"
        "Prints a table, or one JSON object with --json: {\"answered\", \"quorum\", \"locks\", "
        "\"more\",\n"
        "\"nodes\"}. The keys of a lock are those of inspect, and \"last_fence\".\n"
        "Locks that a filter cannot judge are in \"unjudged\". A narrow terminal gets fewer "
        "columns.\n"
        "Exit code 69: fewer nodes than a quorum answered.");
    set_action(*verb, context, [&context, flags] { return run_list(context, *flags); });
}

}  // namespace quorumlock::cli
