// Runs the quorumlock program like its users.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdlib>
#include <fstream>
#include <iterator>
#include <map>
#include <nlohmann/json.hpp>
#include <string>
#include <thread>
#include <vector>

#include "tests/support/process.h"

namespace quorumlock::testing {

inline std::string cli_path() {
    const char* path = std::getenv("QUORUMLOCK_CLI");
    return path != nullptr ? path : QUORUMLOCK_CLI_PATH;
}

/// The same as one word of a shell script.
inline std::string cli_word() { return '"' + cli_path() + '"'; }

inline std::vector<std::string> cli_argv(const std::vector<std::string>& args) {
    std::vector<std::string> argv{cli_path()};
    argv.insert(argv.end(), args.begin(), args.end());
    return argv;
}

/// Only the test sets the nodes, whatever its own environment contains.
inline ProcessOptions cli_options(std::map<std::string, std::string> environment = {}) {
    environment.emplace("QUORUMLOCK_NODES", "");
    environment.emplace("QUORUMLOCK_CONFIG", "");
    return {.environment = std::move(environment)};
}

struct CliEnd {
    std::string how;  ///< "exit code 64".
    std::string out, err;

    nlohmann::json json() const { return nlohmann::json::parse(out, nullptr, false); }
    std::size_t lines_of_err() const {
        return static_cast<std::size_t>(std::count(err.begin(), err.end(), '\n'));
    }
};

inline CliEnd end_of(Process& process) {
    const auto end = process.wait();
    return {end ? end->text() : "still running", process.out(), process.err()};
}

/// Runs the program until it ends.
inline CliEnd cli(const std::vector<std::string>& args,
                  std::map<std::string, std::string> environment = {}) {
    Process process(cli_argv(args), cli_options(std::move(environment)));
    return end_of(process);
}

/// Whether the process has ended, even if its parent has not waited for it yet.
inline bool is_gone(pid_t pid) {
    std::ifstream file("/proc/" + std::to_string(pid) + "/stat");
    std::string stat;
    std::getline(file, stat, '\0');  // An iterator would throw if the process vanishes meanwhile.
    const std::size_t name_end = stat.rfind(") ");
    return name_end == std::string::npos || stat[name_end + 2] == 'Z';
}

inline bool is_gone_within(pid_t pid, std::chrono::milliseconds limit) {
    const auto last = std::chrono::steady_clock::now() + limit;
    while (!is_gone(pid)) {
        if (std::chrono::steady_clock::now() >= last) return false;
        std::this_thread::sleep_for(std::chrono::milliseconds(2));
    }
    return true;
}

/// The number after `label` in the output of a process. Waits for the complete line.
inline pid_t pid_from(Process& process, const std::string& label) {
    for (int i = 0; i < 5000; ++i) {
        const std::string out = process.out();
        const std::size_t at = out.find(label);
        if (at != std::string::npos && out.find('\n', at) != std::string::npos) {
            return std::atoi(out.c_str() + at + label.size());
        }
        std::this_thread::sleep_for(std::chrono::milliseconds(2));
    }
    return -1;
}

inline std::string joined(const std::vector<std::string>& texts) {
    std::string all;
    for (const std::string& text : texts) all += (all.empty() ? "" : ",") + text;
    return all;
}

}  // namespace quorumlock::testing
