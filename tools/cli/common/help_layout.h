// The layout of --help. CLI11's own differs between its versions, and the newer ones reflow the
// examples. tools/help_pages makes the man pages from this one.
#pragma once

#include <CLI/CLI.hpp>

namespace quorumlock::cli {

/// Subcommands that are added afterwards inherit it.
void set_help_layout(CLI::App& app);

}  // namespace quorumlock::cli
