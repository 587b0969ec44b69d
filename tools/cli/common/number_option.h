// Options whose value is a whole number.
#pragma once

#include <CLI/CLI.hpp>

#include <string>

namespace quorumlock::cli {

/// For Option::transform(). CLI::Range alone would read "010" as 8, and refuse "08".
template <class Number>
CLI::Validator decimal_within(Number min, Number max) {
    const auto check = [range = CLI::Range(min, max)](std::string& text) {
        while (text.size() > 1 && text[0] == '0' && text[1] >= '0' && text[1] <= '9') {
            text.erase(0, 1);
        }
        return range(text);
    };
    return CLI::Validator(check, "");
}

}  // namespace quorumlock::cli
