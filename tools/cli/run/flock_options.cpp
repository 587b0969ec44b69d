#include "tools/cli/run/flock_options.h"

#include <CLI/CLI.hpp>

#include <cstdlib>
#include <filesystem>
#include <string>

#include "tools/cli/common/number_option.h"

namespace quorumlock::cli {
namespace {

/// $SHELL, as under flock. But systemd takes that variable from the account, and the shell of a
/// service user only refuses logins.
std::string users_shell() {
    const char* const given = std::getenv("SHELL");
    const std::filesystem::path shell = given != nullptr ? given : "";
    const std::string name = shell.filename();
    const bool is_none = name.empty() || name == "nologin" || name == "false" || name == "true";
    return is_none ? "/bin/sh" : shell.string();
}

}  // namespace

void add_flock_options(CLI::App& verb, RunFlags& flags, Context& context) {
    const std::string group = "Options of flock(1)";
    CLI::Option* const wait = verb.get_option("--wait");
    const auto set_wait = [&flags](const std::string& text) {
        const bool has_unit = text.find_first_not_of("0123456789.") != text.npos;
        flags.wait = has_unit ? text : text + "s";
    };
    CLI::Option* const timeout =
        verb.add_option_function<std::string>("-w,--timeout", set_wait, "--wait, in seconds")
            ->type_name("SECONDS")
            ->excludes(wait)
            ->group(group);
    verb.add_flag_callback(
            "-n,--nonblock,--nb", [&flags] { flags.wait = "0"; }, "--wait 0")
        ->excludes(wait, timeout)
        ->group(group);
    verb.add_option("-E", context.conflict_exit_code, "--conflict-exit-code")
        ->transform(decimal_within(0, 125))
        ->type_name("N")
        ->group(group);
    verb.add_flag("-x,-e,--exclusive")
        ->description("the default")
        ->excludes(verb.get_option("--shared"))
        ->group(group);
    const auto set_command = [&context](const std::string& text) {
        if (!context.command.empty()) {
            throw CLI::ValidationError("-c", "a command follows \"--\" too; give only one");
        }
        context.command = {users_shell(), "-c", text};
    };
    verb.add_option_function<std::string>("-c,--command", set_command,
                                          "in place of -- \"$SHELL\" -c TEXT")
        ->group(group);
}

}  // namespace quorumlock::cli
