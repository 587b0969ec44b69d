#include "tools/cli/common/command_line.h"

#include <algorithm>
#include <array>
#include <functional>
#include <string_view>
#include <utility>
#include <vector>

#include "lib/base/encoding.h"
#include "lib/base/shell_word.h"
#include "tools/cli/bench/bench.h"
#include "tools/cli/common/durations.h"
#include "tools/cli/common/examples.h"
#include "tools/cli/common/help_layout.h"
#include "tools/cli/common/number_option.h"
#include "tools/cli/common/output.h"
#include "tools/cli/common/service_options.h"
#include "tools/cli/common/spelling.h"
#include "tools/cli/verbs.h"

namespace quorumlock::cli {

namespace {

/// An empty value usually comes from a shell variable that is not set.
std::string refuse_empty(const std::string& value) { return value.empty() ? "no value" : ""; }

/// Applies to the options of all verbs.
void refuse_empty_values(CLI::App& verb) {
    const auto takes_value = [](CLI::Option* option) {
        return option->get_items_expected_max() > 0 && !option->get_positional();
    };
    for (CLI::Option* option : verb.get_options(takes_value)) option->check(refuse_empty);
    for (CLI::App* each : verb.get_subcommands({})) refuse_empty_values(*each);
}

}  // namespace

void set_action(CLI::App& verb, Context& context, std::function<int()> action) {
    verb.callback([&context, action = std::move(action)] { context.action = action; });
}

void add_global_flags(CLI::App& app, Context& context) {
    app.add_option("--nodes", context.node_lists, "node URIs, separated by commas")
        ->type_name("URI,URI,...")
        ->allow_extra_args(false);
    app.add_option("--config", context.config_file,
                   "JSON: {\"nodes\": [...], \"max_ttl\": \"60s\"} [QUORUMLOCK_CONFIG, else "
                   "/etc/quorumlock.json]")
        ->type_name("FILE")
        ->check(refuse_empty);
    app.add_flag("--json", context.json, "print results and errors as JSON");
    app.add_flag_callback(
        "--no-fence", [&context] { context.fence = false; }, "acquire without a fencing token");
    app.add_option("--conflict-exit-code", context.conflict_exit_code,
                   "exit code when another holder has the lock, 0..125 [75]")
        ->transform(decimal_within(0, 125))
        ->type_name("N");
    for (const ServiceOption& option : service_options()) {
        const std::string name(option.flag);
        app.add_option_function<std::string>(
               "--" + name,
               [&context, name](const std::string& text) { context.service_flags[name] = text; },
               std::string(option.help))
            ->type_name("VALUE");
    }
}

namespace {

constexpr const char* kFooter =
    "A node is one server, or a group of servers that has one vote.\n"
    "Node URIs:\n"
    "  redis://[user[:password]@]host[:port][/db]\n"
    "  rediss://... for TLS, with ?ca=&cert=&key=&verify=&sni=\n"
    "  unix:///path?db=\n"
    "  redis+sentinel://host,host,host/NAME and redis+cluster://host,host,host\n"
    "  redis+auto://host,host for a server, a primary with its replicas, or a cluster\n"
    "  memory: for trials within one process\n"
    "  Add ?name=LABEL to choose the name that messages show.\n"
    "They come from --nodes, else from QUORUMLOCK_NODES, else from the configuration file.\n"
    "Other users of this machine may see a password in --nodes. Put it in QUORUMLOCK_NODES or in\n"
    "the configuration file, or use ?password_file=PATH or ?password_env=NAME.\n"
    "Durations have a unit: 500ms, 30s, 5min, 1h30m, 7d, 2w.\n"
    "Global options may come before or after the subcommand.\n"
    "acquire, extend and release print JSON. The others print text, or JSON with --json.\n"
    "Errors are text on stderr, or JSON with --json.\n"
    "Exit codes: 0 done; 64 wrong usage; 69 no quorum; 73 no output; 75 another holder has the "
    "lock\n"
    "  run: the command's own; 128+n for signal n; 126, 127 it cannot be started; 74 lock lost\n"
    "  extend, release: 1 this token does not hold the lock\n"
    "  break: 1 nothing was deleted; leader: 1 nobody leads\n"
    "  jobs: 1 the job is not known; with --check: a job is overdue or has failed\n"
    "  nodes: 1 some nodes are not ready\n"
    "  doctor: 1 warnings; 2 errors";

constexpr const char* kNoVerb = "no subcommand (run, acquire, nodes, ...); see quorumlock --help";

std::vector<std::string> verbs_of(const CLI::App& app) {
    std::vector<std::string> names{"--help", "--version"};  // somebody may type "help"
    for (const CLI::App* verb : app.get_subcommands({})) names.push_back(verb->get_name());
    return names;
}

/// Its own options and the global ones.
std::vector<std::string> options_of(const CLI::App& app, const std::string& verb) {
    std::vector<std::string> names;
    for (const CLI::App* each :
         std::initializer_list<const CLI::App*>{&app, app.get_subcommand(verb)}) {
        for (const CLI::Option* option : each->get_options()) {
            for (const std::string& name : option->get_lnames()) names.push_back("--" + name);
        }
    }
    return names;
}

struct Verb {
    std::string name;            ///< Empty if there is none.
    std::string unknown_option;  ///< The first one before the verb that is not a global option.
};

/// The first argument that is neither a global option nor the value of one.
Verb find_verb(const CLI::App& app, const std::vector<std::string>& arguments) {
    Verb verb;
    for (std::size_t i = 0; i < arguments.size() && verb.name.empty(); ++i) {
        const std::string& argument = arguments[i];
        const std::string name = argument.substr(0, argument.find('='));
        if (!argument.starts_with('-')) {
            verb.name = argument;
        } else if (const CLI::Option* option = app.get_option_no_throw(name)) {
            const bool has_value = option->get_items_expected_max() > 0;
            if (has_value && name == argument) ++i;
        } else if (verb.unknown_option.empty()) {
            verb.unknown_option = name;
        }
    }
    return verb;
}

/// The option of this name ("--ttl", "-q") of the subcommand, of one below it, or of all. May be
/// null.
const CLI::Option* find_option(const CLI::App& app, const std::string& verb,
                               const std::string& name) {
    for (const CLI::App* each : app.get_subcommands({})) {
        if (app.get_parent() == nullptr && each->get_name() != verb) continue;
        if (const CLI::Option* option = find_option(*each, verb, name)) return option;
    }
    return name.starts_with('-') ? app.get_option_no_throw(name) : nullptr;
}

bool needs_value(const CLI::Option* option) {
    return option != nullptr && option->get_items_expected_min() > 0;
}

/// Returns true for "-q", "-qn" and "-w5". The parser would also take "-shared" for "-s -h", and
/// "-config" for "-c onfig".
bool are_letter_options(const CLI::App& app, const std::string& verb, const std::string& word) {
    for (std::size_t i = 1; i < word.size() && word.size() > 2; ++i) {
        const CLI::Option* option = find_option(app, verb, {'-', word[i]});
        if (option == nullptr || word[i] == 'h') return false;
        if (needs_value(option)) {
            return i + 1 == word.size() || word.find_first_of("0123456789.", i + 1) == i + 1;
        }
    }
    return true;
}

/// The option that was meant if a word processor has replaced its dashes. Otherwise empty.
std::string option_with_other_dashes(const CLI::App& app, const std::string& verb,
                                     std::string_view word) {
    for (const std::string_view dash : {"\xE2\x80\x93", "\xE2\x80\x94", "\xE2\x88\x92"}) {
        if (!word.starts_with(dash)) continue;
        while (word.starts_with(dash)) word.remove_prefix(dash.size());
        if (word.starts_with('-')) word.remove_prefix(1);
        const std::string name(word.substr(0, word.find('=')));
        std::string option = (name.size() == 1 ? "-" : "--") + name;
        if (find_option(app, verb, option) != nullptr) return option;
    }
    return "";
}

/// Finds mistakes that the parser would accept, with another meaning. Empty if there is none.
std::string misleading_argument(const CLI::App& app, const std::string& verb,
                                const std::vector<std::string>& arguments) {
    for (std::size_t i = 0; i < arguments.size() && arguments[i] != "--"; ++i) {
        const std::string& word = arguments[i];
        if (const std::string meant = option_with_other_dashes(app, verb, word); !meant.empty()) {
            return meant + " is written with a typographic dash; type it again";
        }
        if (word.size() < 2 || word[0] != '-' || (word[1] >= '0' && word[1] <= '9')) continue;
        if (word[1] != '-' && !are_letter_options(app, verb, word)) {
            const std::string typed = word.substr(0, word.find('='));
            return shown(typed) + ": there is no such option; " +
                   did_you_mean(typed, options_of(app, verb), verb + " ");
        }
        const std::string name = word[1] == '-' ? word : std::string{'-', word.back()};
        if (!needs_value(find_option(app, verb, name)) || ++i == arguments.size()) continue;
        const std::string next = arguments[i].substr(0, arguments[i].find('='));
        if (find_option(app, verb, next) != nullptr) {
            return word + " has no value: the option " + next + " follows it";
        }
    }
    return "";
}

/// Explains "--ttl 5 min", which the shell passes as two words. Empty if there is no such thing.
std::string split_duration(const std::vector<std::string>& arguments) {
    for (std::size_t i = 0; i + 2 < arguments.size(); ++i) {
        const std::string whole = arguments[i + 1] + arguments[i + 2];
        if (!arguments[i].starts_with('-') || arguments[i + 1].empty() ||
            arguments[i + 2].empty() ||
            !parse_duration("", arguments[i + 1] + " " + arguments[i + 2], {})) {
            continue;
        }
        return shown(arguments[i]) + ": write the duration as one word: " + shown(whole);
    }
    return "";
}

/// A name may have any bytes. But these are invisible, and usually come from a file that was saved
/// on Windows. Machines without them would take another lock.
void warn_of_invisible_bytes(const CLI::App& verb, const Context& context) {
    for (const char* name : {"RESOURCE", "NAME", "PATTERN", "--also", "--run-key"}) {
        const CLI::Option* option = verb.get_option_no_throw(name);
        if (option == nullptr) continue;
        for (const std::string& value : option->results()) {
            if (!value.ends_with('\r') && !value.starts_with(kByteOrderMark)) continue;
            context.notice(std::string("warning: ") + name +
                           (value.ends_with('\r') ? " ends with a carriage return"
                                                  : " begins with a byte order mark") +
                           ", which counts as part of it");
        }
    }
}

/// What to write in place of an option of flock(1) that this subcommand does not have.
std::string advice_about_flock(const std::string& verb, const std::string& typed) {
    const auto is = [&typed](std::string_view letter, std::string_view name) {
        return typed == letter || typed == name;
    };
    if (verb != "run" && verb != "acquire" && verb != "lead") return "";
    if (is("-E", "")) return "write --conflict-exit-code";
    if (is("-u", "--unlock")) return "run releases its lock itself; after acquire, use release";
    if (is("-o", "--close") || is("-F", "--no-fork")) {
        return "leave it out; --background says what happens to the command's children";
    }
    if (is("", "--verbose")) return "leave it out; without --quiet, a wait is reported";
    if (is("-x", "--exclusive") || is("-e", "")) return "leave it out; a lock is exclusive";
    if (is("-c", "--command")) return "write: run NAME -- sh -c COMMAND, or the same with lead";
    if (verb == "lead") return "";
    if (is("-n", "--nonblock") || is("", "--nb")) return "leave it out; only --wait waits";
    if (is("-w", "--timeout")) return "write --wait, with a unit: --wait 5s";
    return is("-s", "") ? "write --shared" : "";
}

/// Moves everything after the first "--" from the arguments to context.command, for `run` and
/// `lead`. The parser must not see the command, because it would interpret brackets and some words
/// in it. Returns false if there is no "--". In `run -- -NAME -- COMMAND` the second "--" counts,
/// because the name begins with a dash.
bool split_command(std::vector<std::string>& arguments, Context& context) {
    auto dashes = std::find(arguments.begin(), arguments.end(), "--");
    if (dashes == arguments.end()) return false;
    if (arguments.end() - dashes > 2 && dashes[1].starts_with('-') && dashes[2] == "--") {
        dashes += 2;
    }
    context.command.assign(dashes + 1, arguments.end());
    arguments.erase(dashes, arguments.end());
    return true;
}

/// An argument as part of a command that a message suggests.
std::string retyped(const std::string& given, const char* placeholder) {
    return shown(given) == given ? shell_word(given, placeholder) : placeholder;
}

/// Hides secrets in the parser's message, which repeats arguments and the values of flags.
std::string without_secrets(std::string message, const std::vector<std::string>& arguments) {
    for (std::string_view given : arguments) {
        const std::string_view flag = given.substr(0, given.find('=') + 1);
        if (flag.starts_with('-') && shown(flag) == flag) given.remove_prefix(flag.size());
        const std::string hidden = shown(given);
        if (hidden == given) continue;
        for (std::size_t at = 0; (at = message.find(given, at)) != message.npos;) {
            message.replace(at, given.size(), hidden);
            at += hidden.size();
        }
    }
    return message;
}

}  // namespace

CommandLine::CommandLine(Context& context)
    : context_(context),
      app_("Distributed locks (Redlock) on a majority of Redis or Valkey servers", "quorumlock") {
    set_help_layout(app_);
    app_.footer(kFooter);
    app_.require_subcommand(1);
    app_.set_version_flag("--version", "quorumlock " QUORUMLOCK_VERSION_STRING);
    app_.fallthrough();  // Allows global flags after the verb. The verbs below inherit this.
    add_global_flags(app_, context);
    add_run(app_, context);
    add_lead(app_, context);
    add_leader(app_, context);
    add_acquire(app_, context);
    add_extend(app_, context);
    add_release(app_, context);
    add_list(app_, context);
    add_inspect(app_, context);
    add_jobs(app_, context);
    add_break(app_, context);
    add_nodes(app_, context);
    add_doctor(app_, context);
    add_bench(app_, context);
    add_cluster(app_, context);
    for (CLI::App* verb : app_.get_subcommands({})) refuse_empty_values(*verb);
    add_examples(app_);
}

/// Says what is wrong with the arguments. Returns the exit code.
static int explain(const CLI::Error& wrong, CLI::App& app, const Context& context,
                   const std::vector<std::string>& arguments, bool lacks_dashes) {
    const std::string& verb = context.chosen_verb;
    if (verb.empty()) return context.usage({}, kNoVerb);
    const auto same = [&verb](const CLI::App* each) { return each->get_name() == verb; };
    if (app.get_subcommands(same).empty()) {
        if (verb.find("://") != verb.npos) {
            return context.usage({}, shown(verb) +
                                         ": a node URI stands where a subcommand is expected; "
                                         "separate URIs by commas, without spaces");
        }
        return context.usage(
            {}, shown(verb) + ": unknown subcommand; " + did_you_mean(verb, verbs_of(app)));
    }
    const std::vector<std::string> extra = app.remaining(true);
    if (!extra.empty() && extra.front().find("://") != std::string::npos) {
        return context.usage(verb, shown(extra.front()) +
                                       ": not expected here; separate node URIs by commas, "
                                       "without spaces");
    }
    if (const std::string split = extra.empty() ? "" : split_duration(arguments); !split.empty()) {
        return context.usage(verb, split);
    }
    if (lacks_dashes && !extra.empty() && !extra.front().starts_with('-')) {
        return context.usage(verb, "\"--\" is missing before the command; write: quorumlock " +
                                       verb + (verb == "lead" ? " NAME" : " RESOURCE") +
                                       " [OPTIONS] -- " + retyped(extra.front(), "COMMAND") +
                                       " ...");
    }
    if (verb == "run" && !extra.empty() && !extra.front().starts_with('-')) {
        return context.usage(verb, shown(extra.front()) +
                                       ": one name is expected here; to hold several locks, "
                                       "write --also " +
                                       retyped(extra.front(), "NAME"));
    }
    if (verb == "cluster" && app.get_subcommand("cluster")->get_subcommands().empty()) {
        return context.usage(verb, "write: quorumlock cluster up, status or down");
    }
    const auto option = std::find_if(extra.begin(), extra.end(),
                                     [](const std::string& each) { return each.starts_with('-'); });
    if (option != extra.end()) {
        const std::string typed = option->substr(0, option->find('='));
        std::string advice = advice_about_flock(verb, typed);
        if (advice.empty()) advice = did_you_mean(typed, options_of(app, verb), verb + " ");
        return context.usage(verb, shown(typed) + ": there is no such option; " + advice);
    }
    std::string why = without_secrets(wrong.what(), arguments);
    if (const auto at = why.find(": 1 required "); at != why.npos && why.ends_with(" missing"))
        why = why.substr(0, at) + " needs a value";
    return context.usage(verb, why + "; see quorumlock " + verb + " --help");
}

std::optional<int> CommandLine::understand(std::vector<std::string> arguments, std::ostream& out) {
    const auto [verb, unknown_option] = find_verb(app_, arguments);
    context_.chosen_verb = verb;
    const bool has_command = verb == "run" || verb == "lead";
    const bool lacks_dashes = has_command && !split_command(arguments, context_);
    context_.json = std::find(arguments.begin(), arguments.end(), "--json") != arguments.end();
    const auto has = [&arguments](const char* word) {
        return std::find(arguments.begin(), arguments.end(), word) != arguments.end();
    };
    // Without "--" or -c, an --exit-code-file may belong to the command.
    const bool own_options = !lacks_dashes || has("-c") || has("--command");
    if (verb == "run" && own_options && !has("--help") && !has("-h")) {
        empty_exit_code_file(arguments);
    }
    for (const std::string& argument : arguments) {
        // Otherwise the parser would take the next argument as the value.
        if (argument.starts_with("--") && argument.find('=') == argument.size() - 1) {
            return context_.usage({}, shown(argument) + " has no value");
        }
    }
    if (!unknown_option.empty()) {
        return context_.usage({}, shown(unknown_option) +
                                      ": there is no such global option; write the options of a "
                                      "subcommand after it; see quorumlock --help");
    }
    const auto is_verb = [this](const CLI::App* each) {
        return each->get_name() == context_.chosen_verb;
    };
    const std::string mistake =
        app_.get_subcommands(is_verb).empty() ? "" : misleading_argument(app_, verb, arguments);
    if (!mistake.empty() && !lacks_dashes) return context_.usage(verb, mistake);
    try {
        app_.parse(std::vector<std::string>(arguments.rbegin(), arguments.rend()));
    } catch (const CLI::Success& wanted) {  // --help, --version
        if (mistake.empty()) return app_.exit(wanted, out, out);
    } catch (const CLI::Error& wrong) {
        return explain(wrong, app_, context_, arguments, lacks_dashes);
    }
    if (!mistake.empty()) return context_.usage(verb, mistake);
    if (!context_.action) return context_.usage({}, kNoVerb);
    warn_of_invisible_bytes(*app_.get_subcommands().front(), context_);
    return std::nullopt;
}

}  // namespace quorumlock::cli
