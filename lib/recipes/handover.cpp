// Hands locks to another process. Rule P1.
#include <quorumlock/handover.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <utility>

#include <quorumlock/detail/late_use.h>
#include <quorumlock/task.h>
#include <quorumlock/token.h>

#include "lib/base/text.h"
#include "lib/service/errors.h"
#include "lib/service/service_ref.h"

namespace quorumlock::detail {

namespace {

/// The text is "ql1:TOKEN:FENCE:NAME,TOKEN:FENCE:NAME", with the names percent-encoded.
constexpr std::string_view kHandoverPrefix = "ql1:";
constexpr std::size_t kMaxHandedLocks = 100;
/// The receiver before this one may have just handed the lock on, and still be releasing its claim.
constexpr Nanos kClaimWait = std::chrono::seconds(1);

struct HandedLock {
    std::string name;
    Token token;
    std::int64_t fence = 0;
};

std::string handover_entry(const Lock& lock) {
    std::string text = std::string(lock.token()) + ":" + std::to_string(lock.fence()) + ":";
    for (const char c : lock.resource()) {
        const bool plain = (c >= '0' && c <= ':') || (c >= 'a' && c <= 'z') ||
                           (c >= 'A' && c <= 'Z') || c == '-' || c == '_' || c == '.';
        text += plain ? std::string(1, c) : "%" + to_hex(static_cast<unsigned char>(c), 2);
    }
    return text;
}

/// The error does not show the text, which may contain a token.
Result<std::vector<HandedLock>> parse_handover(std::string_view text, const ServiceRef& service) {
    const Error wrong(Errc::invalid_argument, "this is not a text that hand_over() returned");
    text = trimmed(text);
    if (!text.starts_with(kHandoverPrefix)) return wrong;
    std::vector<HandedLock> all;
    for (const std::string_view entry : split(text.substr(kHandoverPrefix.size()), ',')) {
        const Cut first = cut(entry, ':');
        const Cut second = cut(first.after, ':');
        const auto token = Token::parse(first.before);
        const auto fence = parse_number<std::int64_t>(second.before);
        auto name = percent_decoded(second.after);
        if (!token || !fence || *fence < 0 || !name || service.check_resource(*name) ||
            all.size() == kMaxHandedLocks) {
            return wrong;
        }
        all.push_back({*std::move(name), *token, *fence});
    }
    if (all.empty()) return wrong;
    return all;
}

/// Begins with the lock's name, so that the same ACL covers it. Readers have one each.
std::string claim_name(const HandedLock& handed) {
    const std::string_view start = std::string_view(handed.name).substr(0, 4000);
    return std::string(start) +
           "#quorumlock:adopted:" + to_hex(stable_hash(handed.token.view()), 16);
}

Error adoption_error(const HandedLock& handed, const Error& why) {
    std::string text = without_name(handed.name, without_name(claim_name(handed), why)).message();
    if (why.code() == Errc::contended) text = "another receiver has adopted this lock";
    if (why.code() == Errc::lost) {
        text =
            "the lock expired or was released before it was adopted, or the sender has other "
            "servers or another prefix";
    }
    return {why.code(), printable(handed.name) + ": " + text, why.nodes()};
}

Unawaited adopt_each(std::shared_ptr<const ServiceRef> service, std::vector<HandedLock> all,
                     AdoptOptions options, OpenOperation<std::vector<Lock>> answer) {
    std::vector<Lock> locks;
    for (const HandedLock& handed : all) {
        // Renewed even if the lock is not, because the receiver may extend that.
        const AcquireOptions claim_options{
            .ttl = options.ttl, .wait = kClaimWait, .renew = true, .fence = false};
        auto claiming = service->acquire(claim_name(handed), claim_options, {});
        Result<Lock> claim = co_await claiming;
        auto adopting = claim ? service->adopt(handed.name, handed.token, handed.fence, options.ttl,
                                               options.renew, *claim)
                              : Operation<Lock>::ready(claim.error());
        Result<Lock> lock = co_await adopting;
        if (!lock) {
            // Unless one is lost, the others stay on the servers for another try.
            if (lock.error().code() != Errc::lost) {
                for (Lock& earlier : locks) earlier.detach();
            }
            locks.clear();
            co_return answer.complete(adoption_error(handed, lock.error()));
        }
        locks.push_back(*std::move(lock));
    }
    answer.complete(std::move(locks));
}

Operation<std::vector<Lock>> start_adoption(LockService& locks, std::string_view handover,
                                            const AdoptOptions& options, std::size_t most) {
    using Locks = std::vector<Lock>;
    const ServiceRef service(locks);
    if (!service) return Operation<Locks>::ready(moved_from_error());
    auto all = parse_handover(handover, service);
    if (!all) return service.done<Locks>(std::move(all).error());
    auto wrong = service.check_extend(options.ttl);
    if (!wrong) wrong = service.check_acquire({.ttl = options.ttl, .renew = options.renew});
    if (!wrong && all->size() > most) {
        wrong = Error(Errc::invalid_argument, "this text has several locks: use adopt_all()");
    }
    if (wrong) return service.done<Locks>(*std::move(wrong));
    auto answer = service.open<Locks>();
    // Rule T4, as for a single lock
    auto handle = and_then<Locks>(answer.handle(), [](Result<Locks> adopted) {
        if (!adopted) return adopted;
        const auto ended = std::ranges::find_if_not(*adopted, std::mem_fn(&Lock::held));
        if (ended == adopted->end()) return adopted;
        return Result<Locks>(ended_early_error(*ended));
    });
    adopt_each(std::make_shared<const ServiceRef>(service), *std::move(all), options,
               std::move(answer));
    return handle;
}

}  // namespace

}  // namespace quorumlock::detail

namespace quorumlock {

Result<std::string> hand_over(Lock& lock) { return hand_over(std::span(&lock, 1)); }

Result<std::string> hand_over(std::span<Lock> locks) {
    if (locks.empty() || locks.size() > detail::kMaxHandedLocks) {
        return Error(Errc::invalid_argument, "hand_over() takes 1 .. 100 locks");
    }
    std::string text(detail::kHandoverPrefix);
    for (const Lock& lock : locks) {
        if (!lock.held()) {
            return Error(Errc::not_held, printable(std::string(lock.resource())) +
                                             ": the lock is not held, so it cannot be handed over");
        }
        text += (&lock == locks.data() ? "" : ",") + detail::handover_entry(lock);
    }
    for (Lock& lock : locks) lock.detach();
    return text;
}

Operation<Lock> adopt(LockService& locks, std::string_view handover, AdoptOptions options) {
    return detail::and_then<Lock>(detail::start_adoption(locks, handover, options, 1),
                                  [](Result<std::vector<Lock>> all) -> Result<Lock> {
                                      if (!all) return std::move(all).error();
                                      return std::move(all->front());
                                  });
}

Operation<std::vector<Lock>> adopt_all(LockService& locks, std::string_view handover,
                                       AdoptOptions options) {
    return detail::start_adoption(locks, handover, options, detail::kMaxHandedLocks);
}

}  // namespace quorumlock
