// list: all locks and their holders, on all servers together.
#include <sys/ioctl.h>
#include <unistd.h>

#include <CLI/CLI.hpp>
#include <nlohmann/json.hpp>

#include <algorithm>
#include <cstdio>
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
#include "tools/cli/locks/held_locks.h"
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
            all.push_back({each.label, NodeVote::failed, each.cause.text});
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
        const std::vector<HeldLock> locks = held();
        if (terms_.json) return print_json(json_of(locks));
        if (!print_text(table_of(locks, terms_.limit))) return false;
        for (const std::string& note : notes(locks.size(), terms_.limit)) {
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
        searches_.refresh();
        loop_.env().arm(next_, now + terms_.interval);
    }

    /// On a terminal, replaces the last frame, and is not higher than the terminal.
    bool print_frame() {
        const std::vector<HeldLock> locks = held();
        winsize size{};
        const bool in_place = ::isatty(STDOUT_FILENO) != 0 &&
                              ::ioctl(STDOUT_FILENO, TIOCGWINSZ, &size) == 0 && size.ws_row > 0;
        std::size_t most = terms_.limit;
        if (in_place) {
            const std::size_t others =
                3 + notes(0, 0).size();  // The header, "more", and the cursor.
            most = std::min<std::size_t>(most,
                                         std::max<std::size_t>(size.ws_row, others + 1) - others);
        }
        std::string text = table_of(locks, most);
        for (const std::string& note : notes(locks.size(), most)) text += note + "\n";
        if (!in_place) return print_text(text + "\n");

        std::string frame;
        if (lines_ > 0) frame = "\033[" + std::to_string(lines_) + "A\033[J";
        lines_ = 0;
        for (std::size_t at = 0; at < text.size(); ++lines_) {
            const std::size_t end = text.find('\n', at);
            frame += printable(text.substr(at, end - at), size.ws_col) + "\n";
            at = end + 1;
        }
        return print_text(frame);
    }

    std::vector<HeldLock> held() {
        return held_locks(found_, loop_.env().event_now(), loop_.env().wall_now(), terms_.filter);
    }

    std::string table_of(const std::vector<HeldLock>& locks, std::size_t most) const {
        if (locks.empty()) return "no locks found\n";
        return locks_table(locks, most, count_, unresponsive().size());
    }

    /// Notes for people, besides the table.
    std::vector<std::string> notes(std::size_t locks, std::size_t shown) const {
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
        return all;
    }

    ordered_json json_of(const std::vector<HeldLock>& locks) const {
        ordered_json object{{"answered", count_ - unresponsive().size()},
                            {"quorum", quorum_of(count_)},
                            {"locks", locks_json(locks, terms_.limit)},
                            {"more", locks.size() - std::min(locks.size(), terms_.limit)}};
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
                    .prefix = options.prefix};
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
    verb->add_option("PATTERN", flags->pattern, "only locks with such names, e.g. 'orders:*'");
    verb->add_option("--holder", flags->holder, "only locks whose holder contains TEXT")
        ->type_name("TEXT");
    verb->add_option("--longer-than", flags->longer_than, "only locks held for longer than this")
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
        "Exit code 69: fewer nodes than a quorum answered.");
    set_action(*verb, context, [&context, flags] { return run_list(context, *flags); });
}

}  // namespace quorumlock::cli
