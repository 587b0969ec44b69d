#include "tools/cli/common/help_layout.h"

#include <algorithm>
#include <cstddef>
#include <string>
#include <vector>

namespace quorumlock::cli {

namespace {

std::string help_row(const std::string& name, const std::string& description) {
    constexpr std::size_t kColumn = 30;
    const std::string row = "  " + name;
    if (description.empty()) return row + "\n";
    if (row.size() >= kColumn) return row + "\n" + std::string(kColumn, ' ') + description + "\n";
    return row + std::string(kColumn - row.size(), ' ') + description + "\n";
}

std::string help_section(const std::string& title, const std::string& rows) {
    return rows.empty() ? "" : "\n" + title + ":\n" + rows;
}

/// Newer versions of CLI11 also return the global options.
std::vector<const CLI::Option*> own_options(const CLI::App& app) {
    std::vector<const CLI::Option*> options = app.get_options();
    if (const CLI::App* const parent = app.get_parent()) {
        const std::vector<const CLI::Option*> global = parent->get_options();
        std::erase_if(options, [&](auto* one) { return std::ranges::count(global, one) > 0; });
    }
    return options;
}

std::string help_text(const CLI::App* app, const std::string& name, CLI::AppFormatMode /*mode*/) {
    const CLI::Formatter words;
    std::string usage = "Usage: " + name + " [OPTIONS]";
    std::string positionals;
    for (const CLI::Option* option : own_options(*app)) {
        if (!option->get_positional()) continue;
        usage += " " + words.make_option_usage(option);
        positionals += help_row(option->get_name(true) + words.make_option_opts(option),
                                option->get_description());
    }
    std::string options;
    for (const std::string& group : app->get_groups()) {
        std::string rows;
        for (const CLI::Option* option : own_options(*app)) {
            if (group.empty() || option->get_group() != group || !option->nonpositional()) continue;
            rows += help_row(option->get_name(false, true) + words.make_option_opts(option),
                             option->get_description());
        }
        options += help_section(group == "OPTIONS" ? "Options" : group, rows);
    }
    std::string subcommands;
    for (const CLI::App* each : app->get_subcommands({})) {
        if (!each->get_group().empty())
            subcommands += help_row(each->get_name(), each->get_description());
    }
    if (!subcommands.empty())
        usage += app->get_require_subcommand_min() > 0 ? " SUBCOMMAND" : " [SUBCOMMAND]";
    const std::string footer = app->get_footer();
    return app->get_description() + "\n" + usage + "\n" + help_section("Positionals", positionals) +
           options + help_section("Subcommands", subcommands) + "\n" +
           (footer.empty() ? "" : footer + "\n");
}

}  // namespace

void set_help_layout(CLI::App& app) { app.formatter_fn(help_text); }

}  // namespace quorumlock::cli
