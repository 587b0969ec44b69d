// Turns the arguments and options of the C interface into those of C++. It checks what only C has,
// and the service checks the rest.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

#include <quorumlock/c.h>
#include <quorumlock/options.h>
#include <quorumlock/result.h>

namespace quorumlock::c {

/// What the defaults of an operation depend on.
struct Defaults {
    Nanos max_ttl{0};
    bool can_renew = false;
};

/// Which extra options an operation accepts.
enum class Takes : std::uint8_t { nothing, slots, run_key, passed_deadline };

/// Converts milliseconds. QL_ZERO stands for zero, because 0 selects an option's default.
Nanos ms(std::int64_t count) noexcept;
/// Turns NULL into an empty name or token, which is refused with a message.
inline const char* text(const char* given) noexcept { return given == nullptr ? "" : given; }
/// Refuses a null byte. `what` names the argument.
Result<std::string_view> text(const char* what, const char* given, std::size_t length);
/// Fills `error`, unless it is null. Returns the code.
ql_code report(const Error& why, ql_error* error) noexcept;
/// The argument of ql_open() that report() has blamed.
const char* argument_in(const ql_error& error) noexcept;

/// `given` may be null. The result has all fields of this version.
Result<ql_service_options> checked_options(const ql_service_options* given);
Result<ServiceOptions> service_options(const ql_service_options& all);

/// `given` may be null. An option that the operation cannot honour is refused.
Result<ql_acquire_options> checked_options(const ql_acquire_options* given, Takes takes);
AcquireOptions acquire_options(const ql_acquire_options& all, const Defaults& defaults);
Renewal renewal_of(const ql_acquire_options& all, Renewal by_default, const Defaults& defaults);
/// A default TTL follows a smaller max_ttl.
Nanos ttl_of(std::int64_t given, Nanos by_default, const Defaults& defaults);
int slots_of(const ql_acquire_options& all);
int permits_of(const ql_acquire_options& all);

}  // namespace quorumlock::c
