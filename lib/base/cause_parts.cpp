#include "lib/base/cause_parts.h"

#include <algorithm>
#include <format>
#include <utility>

namespace quorumlock {

CauseParts CauseParts::of(const Cause& cause) {
    CauseParts parts = cause.parts ? *cause.parts : CauseParts{};
    parts.kind = cause.kind;
    if (parts.advice.empty()) parts.what = cause.text;
    return parts;
}

Cause CauseParts::cause() const { return {kind, text(), std::make_shared<CauseParts>(*this)}; }

std::string CauseParts::text() const {
    return advice.empty() ? what : std::format("{} ({}){}", what, advice, after);
}

void CauseParts::advise(std::string newer) {
    what = text();
    advice = std::move(newer);
    after.clear();
}

Cause connection_failure(FailureCode failure, std::string what, CauseClass kind) {
    return CauseParts{.kind = kind, .what = std::move(what), .failure = failure}.cause();
}

Cause advised(CauseClass kind, std::string what, std::string advice) {
    return CauseParts{.kind = kind, .what = std::move(what), .advice = std::move(advice)}.cause();
}

Cause with_lead(std::string_view lead, const Cause& cause, FailureCode failure) {
    CauseParts parts = CauseParts::of(cause);
    parts.what.insert(0, lead);
    parts.failure = std::min(parts.failure, failure);
    return parts.cause();
}

}  // namespace quorumlock
