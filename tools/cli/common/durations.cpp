#include "tools/cli/common/durations.h"

#include <algorithm>
#include <array>
#include <cerrno>
#include <charconv>
#include <cmath>
#include <cstdint>
#include <cstdlib>
#include <iterator>
#include <limits>
#include <optional>

#include "lib/base/text.h"
#include "tools/cli/common/output.h"

namespace quorumlock::cli {
namespace {

struct Unit {
    std::string_view name;
    std::int64_t nanos;
    std::string_view others;  ///< Other spellings, each between spaces.
};

constexpr std::array<Unit, 8> kUnits{
    {{"w", 604'800'000'000'000, " wk wks week weeks "},
     {"d", 86'400'000'000'000, " day days "},
     {"h", 3'600'000'000'000, " hr hrs hour hours "},
     {"m", 60'000'000'000, " min mins minute minutes "},
     {"s", 1'000'000'000, " sec secs second seconds "},
     {"ms", 1'000'000, " msec msecs millis millisecond milliseconds "},
     {"us", 1'000, " usec microsecond microseconds \xC2\xB5s \xCE\xBCs "},
     {"ns", 1, " nsec nanosecond nanoseconds "}}};

Error wrong(std::string_view option, std::string_view text, std::string_view rest) {
    std::string message(option);
    message += ": ";
    message += text.empty() ? "\"\"" : shown(text);
    message += rest;
    return Error(Errc::invalid_argument, std::move(message));
}

bool is_among(std::string_view word, std::string_view words) {
    return words.find(" " + std::string(word) + " ") != words.npos;
}

/// Removes the characters at the front of `text` up to `end`, and returns them without spaces.
std::string_view take_front(std::string_view& text, std::size_t end) {
    const std::string_view front = text.substr(0, end);
    text.remove_prefix(front.size());
    return trimmed(front);
}

/// Digits with at most one point, which is not at the end. Infinite if it is too large.
std::optional<long double> decimal_of(std::string_view text) {
    if (text.empty() || text.ends_with('.')) return std::nullopt;
    // libc++ has no from_chars() for long double. The command never leaves the "C" locale.
    const std::string digits(text);
    char* end = nullptr;
    errno = 0;
    const long double value = std::strtold(digits.c_str(), &end);
    if (end != digits.c_str() + digits.size()) return std::nullopt;
    return errno == 0 ? value : std::numeric_limits<long double>::infinity();
}

/// ISO 8601, as ShedLock writes durations: "P1DT12H" becomes "1d12h". An "M" before the "T" means
/// months, and stays.
std::string from_iso(std::string_view text) {
    if (!text.starts_with('P') && !text.starts_with('p')) return std::string(text);
    const std::string small = lower(text.substr(1));
    const Cut parts = cut(small, 't');
    std::string date(parts.before);
    std::ranges::replace(date, 'm', 'M');
    return date.append(parts.after);
}

/// Text that was pasted or read from a file may have no-break spaces and a line ending.
std::string with_plain_spaces(std::string_view text) {
    std::string plain(text);
    for (const std::string_view space : {"\r", "\n", "\xC2\xA0", "\xE2\x80\xAF"}) {
        for (std::size_t at = 0; (at = plain.find(space, at)) != plain.npos;) {
            plain.replace(at, space.size(), " ");
        }
    }
    return plain;
}

/// The nanoseconds of "1h 30min". Its units must get smaller. On failure, `why` may be replaced.
std::optional<long double> sum_of_parts(std::string_view text, const char*& why) {
    constexpr std::string_view kDigits = "0123456789.";
    long double sum = 0;
    auto unit = kUnits.begin();
    for (bool first = true; first || !text.empty(); first = false, ++unit) {
        const auto number = decimal_of(take_front(text, text.find_first_not_of(kDigits)));
        const std::string_view written = take_front(text, text.find_first_of(kDigits));
        if (!number) return std::nullopt;
        if (first && *number == 0 && written.empty() && text.empty()) return 0;
        const std::string name = lower(written);
        if (written.empty() && text.empty())
            why = "a unit is missing; write 30s, 5min or 1h30m, for example";
        if (written == ",") why = "write a decimal point, as in 1.5h, and no other separator";
        const bool after_hours = !first && std::prev(unit)->name == "h";
        if ((written == "M" && !after_hours) ||
            is_among(name, " mo month months y yr year years ")) {
            why =
                "months and years have no fixed length; write days, as in 30d, or minutes, as in "
                "5m (for a monthly job, see run --run-key)";
            return std::nullopt;
        }
        unit = std::find_if(unit, kUnits.end(), [&name](const Unit& each) {
            return name == each.name ||
                   (name.find(' ') == name.npos && is_among(name, each.others));
        });
        if (unit == kUnits.end()) return std::nullopt;
        sum += *number * static_cast<long double>(unit->nanos);
    }
    return sum;
}

std::string bounds_text(const Bounds& bounds) {
    std::string text = bounds.zero_allowed && bounds.min > Nanos{0} ? "0, or " : "";
    return text + format_duration(bounds.min) + " to " + format_duration(bounds.max);
}

std::string decimal(double value) {
    std::array<char, 32> buffer{};
    const auto end = std::to_chars(buffer.data(), buffer.data() + buffer.size(), value);
    return std::string(buffer.data(), end.ptr);
}

}  // namespace

Result<Nanos> parse_duration(std::string_view option, std::string_view text, Bounds bounds) {
    const std::string plain = with_plain_spaces(text);
    const std::string_view body = trimmed(plain);
    const bool negative = body.starts_with('-');
    const char* why = "write a number and a unit, as in 500ms, 30s, 5min, 1h30m, 7d or 2w";
    const auto sum = sum_of_parts(from_iso(body.substr(negative ? 1 : 0)), why);
    if (!sum) return wrong(option, text, std::string(" is not a duration: ") + why);
    // The bounds are compared before rounding into 64 bits, so nothing can overflow.
    const long double value = *sum;
    const bool zero = value == 0;
    const bool inside = (!negative || zero) &&
                        value <= static_cast<long double>(bounds.max.count()) &&
                        value >= static_cast<long double>(bounds.min.count());
    if (inside || (zero && bounds.zero_allowed)) return Nanos(std::llround(value));
    return wrong(option, text, " is out of bounds: " + bounds_text(bounds));
}

std::string format_duration(Nanos value) {
    if (value == Nanos{0}) return "0";
    for (const Unit& unit : kUnits) {
        // People write "60s", not "1m".
        const bool usual = unit.nanos < 60'000'000'000 || value.count() / unit.nanos > 1;
        if (usual && unit.name != "w" && value.count() % unit.nanos == 0) {
            return std::to_string(value.count() / unit.nanos).append(unit.name);
        }
    }
    return {};
}

Result<double> parse_fraction(std::string_view option, std::string_view text, double min,
                              double max) {
    double value = 0;
    const auto parsed = std::from_chars(text.data(), text.data() + text.size(), value);
    if (parsed.ec != std::errc{} || parsed.ptr != text.data() + text.size() ||
        !std::isfinite(value)) {
        return wrong(option, text, " is not a number");
    }
    if (value < min || value > max) {
        return wrong(option, text, " is out of bounds: " + decimal(min) + " to " + decimal(max));
    }
    return value;
}

Result<long long> parse_integer(std::string_view option, std::string_view text, long long min,
                                long long max) {
    long long value = 0;
    const auto parsed = std::from_chars(text.data(), text.data() + text.size(), value);
    const bool whole = parsed.ptr == text.data() + text.size() && !text.empty();
    if (!whole || parsed.ec == std::errc::invalid_argument) {
        return wrong(option, text, " is not a whole number");
    }
    if (parsed.ec != std::errc{} || value < min || value > max) {
        return wrong(option, text,
                     " is out of bounds: " + std::to_string(min) + " to " + std::to_string(max));
    }
    return value;
}

}  // namespace quorumlock::cli
