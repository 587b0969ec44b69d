#include "tools/cli/run/bash_traps.h"

#include <algorithm>
#include <cctype>
#include <csignal>
#include <filesystem>
#include <fstream>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <system_error>
#include <utility>
#include <vector>

namespace quorumlock::cli {
namespace {

using ShellWords = std::vector<std::string>;

/// Splits a script into simple commands, without quotes and comments.
std::vector<ShellWords> commands_in(std::string_view text) {
    std::vector<ShellWords> commands(1);
    std::optional<std::string> word;
    const auto append = [&word](char c) { (word ? *word : word.emplace()) += c; };
    char quote = 0;
    for (std::size_t i = 0; i <= text.size(); ++i) {
        const char c = i < text.size() ? text[i] : '\n';
        if (c == '\\' && quote != '\'' && i + 1 < text.size()) {
            if (text[++i] != '\n') append(text[i]);
        } else if (quote != 0 && i < text.size()) {
            if (c == quote) quote = 0;
            if (quote != 0) append(c);
        } else if (c == '"' || c == '\'') {
            quote = c;
            if (!word) word.emplace();
        } else if (c == '#' && !word) {
            i = std::min(text.find('\n', i), text.size()) - 1;
        } else if (std::string_view(" \t\n;&|()").find(c) == std::string_view::npos) {
            append(c);
        } else {
            if (word) commands.back().push_back(*std::exchange(word, std::nullopt));
            if (c != ' ' && c != '\t') commands.emplace_back();
        }
    }
    return commands;
}

class TrapSearch {
  public:
    TrapSearch(const RunningProcess& shell, int signal)
        : proc_("/proc/" + std::to_string(shell.id_in_proc)),
          name_(signal == SIGHUP    ? "HUP"
                : signal == SIGUSR1 ? "USR1"
                                    : "USR2"),
          number_(std::to_string(signal)) {}

    Trap run() {
        std::ifstream arguments(proc_ / "cmdline");
        for (std::string each; std::getline(arguments, each, '\0');) scan(each);
        (void)scan_file(proc_ / "fd/255");  // Bash keeps its script open there.
        if (named_) return Trap::set;
        return has_trap_ && !doubtful_ ? Trap::none : Trap::unknown;
    }

  private:
    void scan(std::string_view text) {
        for (ShellWords& words : commands_in(text)) {
            const auto first = std::ranges::find_if(words, [](const std::string& word) {
                return word != "if" && word != "then" && word != "else" && word != "do" &&
                       word != "{" && word != "builtin";
            });
            words.erase(words.begin(), first);
            if (words.size() < 2) continue;
            if (words[0] == "." || words[0] == "source") doubtful_ |= !scan_sourced(words[1]);
            if (words[0] == "echo" || words[0] == "printf" || words[0] == "kill") continue;
            has_trap_ |= words[0] == "trap";
            for (std::size_t i = 0; i < words.size(); ++i)
                judge(words[i], i > 1 && words[0] == "trap");
        }
    }

    /// `is_trapped`: the word is among the signals of a `trap`.
    void judge(std::string word, bool is_trapped) {
        for (char& c : word) c = static_cast<char>(std::toupper(static_cast<unsigned char>(c)));
        const bool is_name = word == name_ || word == "SIG" + name_;
        if (is_trapped) {
            named_ |= is_name || word == number_;
            doubtful_ |= word.find('$') != word.npos;
        } else if (word.find("TRAP ") != word.npos) {  // for `eval`, or after a stray quote
            doubtful_ |= word.find(name_) != word.npos;
        } else {
            named_ |= is_name;  // as in `for signal in HUP TERM`
        }
    }

    /// A variable at the start of the path usually stands for the script's directory.
    bool scan_sourced(std::string path) {
        if (!path.starts_with('$')) return scan_file(proc_ / "cwd" / path);
        path.erase(0, path.find('/', path.find(')') + 1) + 1);
        std::error_code unknown;
        const auto script = std::filesystem::read_symlink(proc_ / "fd/255", unknown);
        return !unknown && scan_file(script.parent_path() / path);
    }

    /// Returns false if it cannot be read.
    bool scan_file(const std::filesystem::path& path) {
        constexpr std::size_t kMaxFiles = 32, kMaxBytes = 1 << 20;
        std::error_code unknown;
        const std::uintmax_t size = std::filesystem::file_size(path, unknown);  // fails for a pipe
        if (unknown || size > kMaxBytes || files_.size() == kMaxFiles) return false;
        if (!files_.insert(path).second) return true;
        std::ifstream file(path);
        std::string text;
        std::getline(file, text, '\0');
        scan(text);
        return file.is_open();
    }

    const std::filesystem::path proc_;
    const std::string name_, number_;
    std::set<std::filesystem::path> files_;
    bool has_trap_ = false, named_ = false, doubtful_ = false;
};

}  // namespace

Trap trap_of(const RunningProcess& shell, int signal) { return TrapSearch(shell, signal).run(); }

}  // namespace quorumlock::cli
