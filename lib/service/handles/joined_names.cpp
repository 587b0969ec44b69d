#include "lib/service/handles/joined_names.h"

#include <cstddef>
#include <memory>
#include <string>
#include <utility>

#include <quorumlock/task.h>

#include "lib/service/errors.h"

namespace quorumlock::detail {

namespace {

constexpr std::string_view kNameSeparator = ", ";
/// The first name may itself contain the separator, so this many prefixes are tried.
constexpr int kMaxFirstNames = 4;

Unawaited find_first_name(std::shared_ptr<const ServiceRef> service, std::string name, Token token,
                          Operation<void> call, OpenOperation<void> answer) {
    Result<void> result = co_await call;
    if (result || (result.error().code() != Errc::lost && result.error().code() != Errc::not_held))
        co_return answer.complete(std::move(result));
    std::size_t end = name.find(kNameSeparator, 1);
    for (int i = 0; i < kMaxFirstNames && end != std::string::npos; ++i) {
        auto asking = service->inspect(std::string_view(name).substr(0, end));
        const Result<Inspection> first = co_await asking;
        if (first && (first->holder == token.view() ||
                      (token.shared() && first->holder == kReaders.view()))) {
            result = with_name(name, Error(Errc::invalid_argument,
                                           "these are several locks, each with its own token; pass "
                                           "each of the lock's names with the matching one of its "
                                           "tokens, or hand the lock over and adopt it"));
            break;
        }
        end = name.find(kNameSeparator, end + 1);
    }
    answer.complete(std::move(result));
}

}  // namespace

Operation<void> explain_joined_names(const LockService& locks, std::string_view name,
                                     std::string_view token, Operation<void> call) {
    if (name.find(kNameSeparator) == std::string_view::npos) return call;
    const auto service = std::make_shared<const ServiceRef>(locks);
    const auto parsed = Token::parse(token);
    if (!*service || !parsed || service->forked()) return call;
    auto answer = service->open<void>();
    auto handle = answer.handle();
    find_first_name(service, std::string(name), *parsed, std::move(call), std::move(answer));
    return handle;
}

}  // namespace quorumlock::detail
