#include "tests/sim/checkers/labels.h"

#include <array>

#include <quorumlock/token.h>

namespace quorumlock::sim {

LockLabel Labels::draw() {
    if (!is_drawing_ || luck_.chance(1, 2)) return {};
    // The mark at its start lets key_set() find it without the library's code.
    std::string label = std::string("#").append(std::to_string(++drawn_));
    label += luck_.pick(std::array{"", " ", " (a), b)", ", pid 7 (", " Zoë"});
    if (luck_.chance(1, 4)) label.resize(limits::kMaxLabelBytes, ')');
    return label;
}

void Labels::key_set(std::string_view value) {
    const std::string_view token = value.substr(0, Token::kLength);
    if (!Token::parse(token) || token == kReaders.view()) return;
    const std::size_t open = value.find("(#");
    if (open == std::string_view::npos) return expect(token, {});
    expect(token, value.substr(open + 1, value.size() - open - 2));
}

void Labels::inspected(const Inspection& seen) {
    const auto token = Token::parse(seen.holder);
    if (token && !token->shared()) return expect(seen.holder, seen.label());
    if (!seen.label().empty())
        verdict_.report("labels", "an inspection has a label without a writer");
}

void Labels::expect(std::string_view token, std::string_view label) {
    if (label.empty() && handed_.contains(token)) return;
    const std::string& known = by_token_.emplace(token, label).first->second;
    if (known == label) return;
    verdict_.report("labels", std::string("token ")
                                  .append(token.substr(0, 6))
                                  .append(" has the labels \"")
                                  .append(known)
                                  .append("\" and \"")
                                  .append(label)
                                  .append("\""));
}

}  // namespace quorumlock::sim
