#include "tools/cli/common/output.h"

#include <cmath>
#include <cstdint>
#include <cstdio>
#include <format>

#include <nlohmann/json.hpp>

#include "lib/base/error_parts.h"
#include "lib/base/text.h"
#include "lib/service/errors.h"

namespace quorumlock::cli {
namespace {

using nlohmann::ordered_json;

constexpr std::string_view kDigits =
    "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";

/// ASCII only, so that no name, token or server text reaches the terminal unescaped.
std::string dump(const ordered_json& object) {
    return object.dump(-1, ' ', true, ordered_json::error_handler_t::replace) + "\n";
}

/// Has room for a command with the longest name, because a cut command would do something else.
std::string uncut_line(std::string_view text) {
    return printable(std::string(text), 5 * limits::kMaxResourceBytes);
}

}  // namespace

std::string base64(std::string_view bytes) {
    std::string text;
    for (std::size_t i = 0; i < bytes.size(); i += 3) {
        std::uint32_t group = 0;
        for (std::size_t j = 0; j < 3; ++j) {
            const auto byte = i + j < bytes.size() ? static_cast<unsigned char>(bytes[i + j]) : 0U;
            group = group << 8U | byte;
        }
        for (std::size_t j = 0; j < 4; ++j) {
            const bool padding = i + j > bytes.size();
            text += padding ? '=' : kDigits[group >> (18 - 6 * j) & 0x3fU];
        }
    }
    return text;
}

std::optional<std::string> from_base64(std::string_view text) {
    std::string bytes;
    for (std::size_t i = 0; i < text.size(); i += 4) {
        std::uint32_t group = 0;
        std::size_t digits = 0;
        for (const char c : text.substr(i, 4)) {
            const std::size_t digit = kDigits.find(c);
            if (digit == kDigits.npos) break;
            group = group << 6U | static_cast<std::uint32_t>(digit);
            ++digits;
        }
        const bool is_last = i + 4 == text.size();
        const std::string_view padding = text.substr(i + digits);
        if (digits < (is_last ? 2U : 4U) || (is_last && padding != std::string(4 - digits, '='))) {
            return std::nullopt;
        }
        group <<= 6 * (4 - digits);
        for (std::size_t j = 0; j + 1 < digits; ++j) {
            bytes += static_cast<char>(group >> (16 - 8 * j));
        }
    }
    return bytes;
}

std::string one_line(std::string_view text) {
    constexpr std::size_t kLongest = 1000;
    return printable(std::string(text), kLongest);
}

std::string shown(std::string_view given) {
    const bool secret = given.find("://") != given.npos || given.find('@') != given.npos ||
                        lower(given).find("password=") != given.npos;
    return secret ? "***" : std::string(given);
}

void put_bytes(ordered_json& object, const std::string& key, std::string_view bytes) {
    if (is_utf8(bytes)) {
        object[key] = bytes;
    } else {
        object[key + "_base64"] = base64(bytes);
    }
}

double in_milliseconds(Nanos value) {
    return std::floor(static_cast<double>(value.count()) / 1e3) / 1e3;
}

bool print_text(std::string_view text) {
    return std::fwrite(text.data(), 1, text.size(), stdout) == text.size() &&
           std::fflush(stdout) == 0;
}

bool print_json(const ordered_json& object) { return print_text(dump(object)); }

Error with_advice(const Error& error, std::string_view advice) {
    return detail::with_ending(error, std::format("; {}", advice));
}

std::string error_text(std::string_view verb, const Error& error, int exit_code, bool json) {
    if (json) {
        ordered_json object{{"error", errc_name(error.code())}};
        if (!verb.empty()) object["verb"] = verb;
        object["message"] = one_line(error.message());
        for (const NodeReport& report : error.nodes()) {
            object["nodes"].push_back({{"node", report.node},
                                       {"vote", node_vote_name(report.vote)},
                                       {"cause", uncut_line(report.cause)}});
        }
        if (error.code() == Errc::contended && error.holder_remaining()) {
            object["holder_remaining_ms"] = in_milliseconds(*error.holder_remaining());
        }
        object["exit_code"] = exit_code;
        return dump(object);
    }
    std::string text = "quorumlock: ";
    if (!verb.empty()) text.append(verb).append(": ");
    text += one_line(error.message()) + "\n";
    for (const NodeReport& report : error.nodes()) {
        if (report.kind == CauseClass::not_needed) continue;
        text += "  " + one_line(report.node) + ": " +
                detail::vote_text(report.vote, uncut_line(report.cause)) + "\n";
    }
    return text;
}

std::string notice_text(const std::string& verb, std::string_view text, bool json) {
    if (json) return dump({{"notice", uncut_line(text)}, {"verb", verb}});
    return "quorumlock: " + verb + ": " + uncut_line(text) + "\n";
}

}  // namespace quorumlock::cli
