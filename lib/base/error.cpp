// The error category of Errc, and the Error class.
#include <quorumlock/error.h>
#include <quorumlock/result.h>

#include <array>
#include <cstdio>
#include <cstdlib>
#include <memory>
#include <mutex>
#include <ostream>
#include <utility>

#include "lib/base/error_parts.h"
#include "lib/base/spelling.h"
#include "lib/base/text.h"

namespace quorumlock {

namespace {

struct CodeText {
    Errc code;
    const char* name;
    const char* meaning;
};

constexpr std::array kCodes{
    CodeText{Errc::contended, "contended", "another holder has the lock"},
    CodeText{Errc::no_quorum, "no_quorum", "too few nodes answered"},
    CodeText{Errc::timed_out, "timed_out", "the deadline passed before enough nodes had answered"},
    CodeText{Errc::not_held, "not_held", "the token does not hold the lock"},
    CodeText{Errc::expired, "expired", "the TTL ran out before it could be used"},
    CodeText{Errc::lost, "lost", "the lock was lost"},
    CodeText{Errc::cancelled, "cancelled", "the operation was cancelled"},
    CodeText{Errc::closed, "closed", "the service is closed, or this is a forked child"},
    CodeText{Errc::would_deadlock, "would_deadlock",
             "waiting on the thread that would have to complete the operation"},
    CodeText{Errc::invalid_argument, "invalid_argument", "an argument is not valid"},
    CodeText{Errc::unsupported, "unsupported", "the node kind cannot do this"},
    CodeText{Errc::rejected_by_server, "rejected_by_server", "the servers refuse this client"},
    CodeText{Errc::duplicate_node, "duplicate_node", "two URIs name the same server"},
};

const CodeText* find(int value) noexcept {
    for (const auto& entry : kCodes) {
        if (static_cast<int>(entry.code) == value) return &entry;
    }
    return nullptr;
}

/// Allocates once, because each contended try writes a message.
std::string joined(std::initializer_list<std::string_view> pieces) {
    std::size_t size = 0;
    for (const std::string_view piece : pieces) size += piece.size();
    std::string all;
    all.reserve(size);
    for (const std::string_view piece : pieces) all += piece;
    return all;
}

class Category final : public std::error_category {
  public:
    const char* name() const noexcept override { return "quorumlock"; }
    std::string message(int value) const override {
        const auto* entry = find(value);
        return entry != nullptr ? entry->meaning : "unknown error " + std::to_string(value);
    }
};

}  // namespace

const std::error_category& quorumlock_category() noexcept {
    static const Category category;
    return category;
}

std::error_code make_error_code(Errc code) noexcept {
    return {static_cast<int>(code), quorumlock_category()};
}

const char* errc_name(Errc code) noexcept {
    const auto* entry = find(static_cast<int>(code));
    return entry != nullptr ? entry->name : "unknown";
}

const char* node_vote_name(NodeVote vote) noexcept {
    return enum_name(vote, {"granted", "refused", "absent", "failed", "unknown"});
}

const char* node_step_name(NodeStep step) noexcept {
    return enum_name(
        step, {"acquire", "raise", "extend", "heal", "release", "inspect", "read_mark",
               "write_mark", "announce", "swap", "line", "survey", "read_note", "write_note"});
}

struct Error::Detail {
    detail::ErrorParts parts;
    std::string message;
    /// For format_as(). The first call makes it, because most errors are never printed.
    mutable std::string text;
    mutable std::once_flag has_text;
};

Error::Error(Errc code, std::string message) : Error(code, std::move(message), {}, std::nullopt) {}

Error::Error(Errc code, std::string message, std::vector<NodeReport> nodes,
             std::optional<Nanos> holder_remaining, bool held_here)
    : Error(detail::ErrorParts{code, std::move(message), std::move(nodes), holder_remaining,
                               held_here}
                .error()) {}

Error::Error(std::shared_ptr<const Detail> detail, Errc code) noexcept
    : code_(code), detail_(std::move(detail)) {}

Error detail::ErrorParts::error() && {
    // Text from a server, a file or an argument must not forge lines or send control characters to
    // a terminal.
    for (NodeReport& report : nodes) {
        report.node = printable(std::move(report.node));
        report.cause = printable(std::move(report.cause));
    }
    auto written = std::make_shared<Error::Detail>();
    written->message = printable(
        joined({name, name.empty() ? "" : ": ", text, leftover_advice, acl_advice, wait_advice}));
    const Errc its_code = code;
    written->parts = std::move(*this);
    return {std::move(written), its_code};
}

std::string detail::ErrorParts::unnamed() const {
    return joined({text, leftover_advice, acl_advice, wait_advice});
}

const detail::ErrorParts& detail::ErrorParts::of(const Error& error) noexcept {
    if (error.detail_) return error.detail_->parts;
    static const ErrorParts moved_from;
    return moved_from;
}

Error detail::wrong_argument(const char* argument, std::string text) {
    return ErrorParts{.code = Errc::invalid_argument, .text = std::move(text), .argument = argument}
        .error();
}

Error detail::wrong_option(const char* option, std::string_view complaint) {
    return wrong_argument(option, joined({spelled(option), " ", complaint}));
}

Error detail::with_ending(const Error& error, std::string_view more) {
    ErrorParts parts = ErrorParts::of(error);
    parts.text = parts.unnamed().append(more);
    parts.leftover_advice = parts.acl_advice = parts.wait_advice = {};
    return std::move(parts).error();
}

Error detail::noting_evictions(Error error, bool met_evictions) {
    if (!met_evictions || ErrorParts::of(error).met_evictions) return error;
    ErrorParts parts = ErrorParts::of(error);
    parts.text += kEvictionRemark;
    parts.met_evictions = true;
    return std::move(parts).error();
}

const std::string& Error::message() const noexcept {
    // The first use of a static calls atexit(), which the loop must not do (rule R13).
    if (detail_) return detail_->message;
    static const std::string moved_from;
    return moved_from;
}

const std::vector<NodeReport>& Error::nodes() const noexcept {
    return detail::ErrorParts::of(*this).nodes;
}

std::optional<Nanos> Error::holder_remaining() const noexcept {
    return detail::ErrorParts::of(*this).holder_remaining;
}

bool Error::held_here() const noexcept { return detail::ErrorParts::of(*this).held_here; }

std::string detail::vote_text(NodeVote vote, std::string_view cause) {
    if (cause.empty()) return node_vote_name(vote);
    if (vote == NodeVote::granted) return std::string(cause);
    return std::string(node_vote_name(vote)).append(": ").append(cause);
}

std::string Error::to_string() const {
    std::string text = message();
    for (const auto& report : nodes()) {
        if (report.kind == CauseClass::not_needed) continue;
        text += "\n  " + format_as(report);
    }
    return text;
}

std::string format_as(const NodeReport& report) {
    return printable(joined({report.node, ": ", detail::vote_text(report.vote, report.cause)}));
}

std::ostream& operator<<(std::ostream& out, Errc code) { return out << errc_name(code); }

std::ostream& operator<<(std::ostream& out, const Error& error) {
    return out << error.code() << ": " << error.to_string();
}

std::string_view format_as(const Error& error) {
    if (!error.detail_) return errc_name(error.code());
    std::call_once(error.detail_->has_text, [&] {
        error.detail_->text = std::string(errc_name(error.code())) + ": " + error.to_string();
    });
    return error.detail_->text;
}

// ---- mistakes of the caller ----

void detail::stop(const std::string& mistake) noexcept {
    std::fprintf(stderr, "quorumlock: %s\n", mistake.c_str());
    std::abort();
}

void detail::stop_without_value(const Error& error) noexcept {
    stop("the value of a Result was used, but it holds an error: " +
         std::string(errc_name(error.code())) + ": " + error.to_string());
}

}  // namespace quorumlock
