// Reads OpenTelemetry's environment variables by the rules of their specification. An empty
// variable is not set. Words ignore case. A value that is not understood gets a warning and is
// ignored, because telemetry must not keep a program from starting.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <initializer_list>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <quorumlock/time.h>

#include "lib/base/line_end.h"
#include "lib/base/text.h"
#include "lib/env/env.h"

namespace quorumlock::telemetry {

class OtlpVariables {
  public:
    using Words = std::initializer_list<std::string_view>;

    /// Warnings are added to `warnings`. They never contain a value.
    OtlpVariables(env::Env& env, std::vector<std::string>& warnings)
        : env_(env), warnings_(warnings) {}

    std::string text(const std::string& name) {
        return without_line_end(env_.variable(name).bytes);
    }

    /// Returns one of `supported`, or an empty text.
    std::string word(const std::string& name, Words supported) {
        std::string value = lower(trimmed(text(name)));
        if (value.empty() || std::ranges::count(supported, value) > 0) return value;
        std::string all;
        for (const std::string_view one : supported)
            all.append(all.empty() ? "" : ", ").append(one);
        ignore(name, "quorumlock supports only " + all);
        return {};
    }

    /// Returns the nearest number within the bounds.
    std::optional<std::int64_t> number(const std::string& name, std::int64_t least,
                                       std::int64_t most) {
        const std::string value = text(name);
        if (value.empty()) return std::nullopt;
        const std::int64_t given = parse_number<std::int64_t>(trimmed(value)).value_or(-1);
        if (given < 0) {
            ignore(name, "it must be a whole number of at least 0, without a unit");
            return std::nullopt;
        }
        const std::int64_t used = std::clamp(given, least, most);
        if (used != given) warn(name + " is out of range, so " + std::to_string(used) + " is used");
        return used;
    }

    /// The variable is a number of milliseconds.
    std::optional<Nanos> duration(const std::string& name, std::chrono::milliseconds least,
                                  std::chrono::milliseconds most) {
        const auto count = number(name, least.count(), most.count());
        if (!count) return std::nullopt;
        return std::chrono::milliseconds(*count);
    }

    /// Like duration(), but 0 means as long as possible.
    std::optional<Nanos> timeout(const std::string& name, std::chrono::milliseconds least,
                                 std::chrono::milliseconds most) {
        if (trimmed(text(name)) == "0") return most;
        return duration(name, least, most);
    }

    void ignore(const std::string& name, const std::string& why) {
        warn(name + " is ignored: " + why);
    }
    void warn(std::string line) {
        if (std::ranges::count(warnings_, line) == 0) warnings_.push_back(std::move(line));
    }

  private:
    env::Env& env_;
    std::vector<std::string>& warnings_;
};

}  // namespace quorumlock::telemetry
