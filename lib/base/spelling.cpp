#include "lib/base/spelling.h"

#include <atomic>
#include <utility>

namespace quorumlock {

namespace {

std::atomic<Spelling> chosen_spelling{Spelling::c};

std::string camel_case(std::string_view name, bool capital) {
    std::string camel;
    for (const char letter : name) {
        const bool is_raised = std::exchange(capital, letter == '_');
        if (letter != '_') camel += is_raised ? static_cast<char>(letter - 'a' + 'A') : letter;
    }
    return camel;
}

}  // namespace

void set_spelling(Spelling spelling) noexcept { chosen_spelling = spelling; }

std::string spelled(std::string_view option) {
    const Spelling spelling = chosen_spelling;
    if (spelling == Spelling::c) return std::string(option);
    // JavaScript has the options of renewal inside `renew`, as C++ has. Java and .NET don't.
    if (spelling == Spelling::javascript)
        return camel_case(option == "renew_every" ? "renew.every" : option, /*capital=*/false);
    if (option == "renew.every") option = "renew_every";
    if (option == "renew.max_hold") option = "max_hold";
    return camel_case(option, /*capital=*/spelling == Spelling::dotnet);
}

}  // namespace quorumlock
