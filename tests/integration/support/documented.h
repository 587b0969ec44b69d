// Reads shell commands from a page of the documentation.
#pragma once

#include <fstream>
#include <iterator>
#include <string>

namespace quorumlock::testing {

/// The first ```sh block of the file at `path` that contains `words`. Empty if there is none.
inline std::string documented_commands(const std::string& path, const std::string& words) {
    std::ifstream file(path);
    const std::string page{std::istreambuf_iterator<char>(file), std::istreambuf_iterator<char>()};
    const std::string begin = "\n```sh\n";
    for (auto at = page.find(begin); at != page.npos; at = page.find(begin, at)) {
        at += begin.size();
        const std::string block = page.substr(at, page.find("```\n", at) - at);
        if (block.find(words) != block.npos) return block;
    }
    return "";
}

}  // namespace quorumlock::testing
