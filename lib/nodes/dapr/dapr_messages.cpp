#include "lib/nodes/dapr/dapr_messages.h"

#include <algorithm>
#include <chrono>
// The linker must not merge our inline functions with those of a program's nlohmann-json.
#define nlohmann quorumlock_json
#include <format>
#include <nlohmann/json.hpp>
#include <optional>

#include "lib/base/cause_parts.h"
#include "lib/base/text.h"
#include "lib/nodes/redis/redis_errors.h"

namespace quorumlock::nodes::dapr {

namespace {

using nlohmann::json;

constexpr std::size_t kMostSaid = 300;
constexpr std::string_view kComponentAdvice =
    "correct the sidecar's lock component: redisHost, redisUsername, redisPassword";
constexpr int kUnauthorized = 401;
constexpr int kForbidden = 403;
constexpr int kNotFound = 404;

/// Makes text from the sidecar printable in one line, without our secrets.
std::string without_secrets(std::string_view said, const Context& context) {
    return quorumlock::without_secrets(said, context.secrets, kMostSaid);
}

std::string member(const json& object, const char* name) {
    const auto found = object.find(name);
    return found != object.end() && found->is_string() ? found->get<std::string>() : "";
}

std::string text_of(const json& object) {
    // Names are valid UTF-8 (rule D1), so nothing is replaced. `replace` only rules out exceptions.
    return object.dump(-1, ' ', false, json::error_handler_t::replace);
}

json parse(std::string_view body) { return json::parse(body, nullptr, false); }

/// The body of an error: {"errorCode", "message"}, or plain text.
struct Said {
    std::string code, message;
    std::string text(int status, const Context& context) const {
        std::string all = std::to_string(status);
        if (!code.empty()) all += " " + without_secrets(code, context);
        if (!message.empty())
            all += (code.empty() ? " " : ": ") + without_secrets(message, context);
        return all;
    }
};

Said said_by(const env::HttpAnswer& answer) {
    const json body = parse(answer.body);
    if (!body.is_object()) return {"", std::string(answer.body)};
    Said said{member(body, "errorCode"), member(body, "message")};
    if (said.code.empty() && said.message.empty()) said.message = answer.body;
    return said;
}

/// The error of Redis inside the sidecar's message: "failed to try acquiring lock: OOM ...".
std::optional<std::string_view> redis_error_in(std::string_view message) {
    for (;;) {
        if (message.starts_with("ERR ") || classify(message).what != ServerError::other) {
            return message;
        }
        const auto colon = message.find(": ");
        if (colon == message.npos) return std::nullopt;
        message.remove_prefix(colon + 2);
    }
}

Reply without_answer(const env::HttpAnswer& answer, const Context& context) {
    const CauseClass kind = !answer.may_be_sent ? CauseClass::unreachable
                            : answer.timed_out  ? CauseClass::unresponsive
                                                : CauseClass::broken;
    return {
        answer.may_be_sent ? NodeVote::unknown : NodeVote::failed,
        connection_failure(answer.failure, std::format("{} ({})", answer.why, context.where), kind),
        false};
}

Reply not_understood(const env::HttpAnswer& answer, const Context& context) {
    Reply reply;
    reply.cause = advised(CauseClass::broken,
                          std::format("unexpected answer {}{}: {}", answer.status,
                                      answer.cut ? ", which is too long" : "",
                                      without_secrets(answer.body.substr(0, 100), context)),
                          "is this a Dapr sidecar's HTTP port? " + context.where);
    return reply;
}

const char* advice_for_rejected(int status, const std::string& code) {
    if (status == kUnauthorized || status == kForbidden) {
        return "give this node the sidecar's API token: ?token_env=, ?token_file= or "
               "DAPR_API_TOKEN";
    }
    if (code == "ERR_LOCK_STORE_NOT_FOUND") {
        return "name one of the sidecar's lock components in the node URI";
    }
    if (code == "ERR_LOCK_STORE_NOT_CONFIGURED") {
        return "give the sidecar a component of type lock.*";
    }
    if (status == kNotFound) return "is this a Dapr sidecar's HTTP port, with the lock API on?";
    return "the sidecar rejects the requests of this version of quorumlock";
}

/// For every HTTP status except 200.
Reply error_of(const env::HttpAnswer& answer, const Context& context) {
    const Said said = said_by(answer);
    CauseParts parts{.kind = CauseClass::rejected, .what = said.text(answer.status, context)};
    parts.reply = parts.what;
    const bool asked_in_vain = answer.status >= 400 && answer.status < 500;
    if (asked_in_vain || said.code == "ERR_LOCK_STORE_NOT_CONFIGURED") {
        // Rule D3: raised before the store is asked
        parts.advice = advice_for_rejected(answer.status, said.code);
        return {NodeVote::failed, parts.cause()};
    }
    if (answer.status < 500) return not_understood(answer, context);
    // Rule D3: the sidecar's Redis client repeats commands, so an error may follow a lock that
    // was set.
    Reply reply;
    if (const auto words = redis_error_in(said.message)) {
        const ErrorMeaning& meaning = classify(*words);
        reply.store_spoke = true;
        reply.pointless = meaning.what == ServerError::wrongtype;
        parts.kind = meaning.kind;
        parts.advice = meaning.kind == CauseClass::rejected ? kComponentAdvice : meaning.advice;
        parts.is_replica = meaning.is_replica();
    } else {
        parts.kind = CauseClass::unreachable;
        parts.advice =
            "its lock store does not answer: look at that Redis and at the component's redisHost";
    }
    reply.cause = parts.cause();
    return reply;
}

/// Null unless the request succeeded, and the whole body is an object with this field.
json field_of(const env::HttpAnswer& answer, const char* name) {
    if (answer.status != 200 || answer.cut) return nullptr;
    json body = parse(answer.body);
    return body.is_object() ? std::move(body[name]) : json();
}

/// For an answer that lacks the field that was expected.
Reply failure_of(const env::HttpAnswer& answer, const Context& context) {
    if (answer.status == 0) return without_answer(answer, context);
    return answer.status == 200 ? not_understood(answer, context) : error_of(answer, context);
}

}  // namespace

std::int64_t whole_seconds(Nanos ttl) noexcept {
    return std::max<std::int64_t>(std::chrono::ceil<std::chrono::seconds>(ttl).count(), 1);
}

std::string target(std::string_view verb, std::string_view store) {
    static constexpr char kHex[] = "0123456789ABCDEF";
    std::string text = "/v1.0-alpha1/" + std::string(verb) + "/";
    for (const char c : store) {
        const auto byte = static_cast<unsigned char>(c);
        if (is_name({&c, 1})) {
            text += c;
        } else {
            text += {'%', kHex[byte >> 4], kHex[byte & 15]};
        }
    }
    return text;
}

std::string lock_body(std::string_view resource, const Token& token, Nanos ttl) {
    return text_of({{"resourceId", resource},
                    {"lockOwner", token.view()},
                    {"expiryInSeconds", whole_seconds(ttl)}});
}

std::string unlock_body(std::string_view resource, const Token& token) {
    return text_of({{"resourceId", resource}, {"lockOwner", token.view()}});
}

Reply read_lock_answer(const env::HttpAnswer& answer, const Context& context) {
    const json success = field_of(answer, "success");
    if (!success.is_boolean()) return failure_of(answer, context);
    return {.vote = success.get<bool>() ? NodeVote::granted : NodeVote::refused,
            .store_spoke = true};
}

Reply read_unlock_answer(const env::HttpAnswer& answer, const Context& context) {
    const json status = field_of(answer, "status");
    if (!status.is_number_integer()) return failure_of(answer, context);
    if (status == 0) return {.vote = NodeVote::granted, .store_spoke = true};
    if (status == 1) return {.vote = NodeVote::absent, .store_spoke = true};
    if (status == 2) return {.vote = NodeVote::refused, .store_spoke = true};
    return not_understood(answer, context);
}

Cause read_health(const env::HttpAnswer& answer, const Context& context) {
    if (answer.status == 0) {
        return connection_failure(
            answer.failure, std::format("{} ({})", answer.why, context.where),
            answer.may_be_sent && !answer.timed_out ? CauseClass::broken : CauseClass::unreachable);
    }
    if (answer.status == 200 || answer.status == 204) return {};
    const std::string text = said_by(answer).text(answer.status, context);
    if (answer.status < 500) {
        return advised(CauseClass::rejected, "/v1.0/healthz/outbound answers " + text,
                       "is this a Dapr sidecar's HTTP port? " + context.where);
    }
    return {CauseClass::busy, "the sidecar is not ready: " + text};
}

Metadata read_metadata(const env::HttpAnswer& answer, std::string_view store,
                       const Context& context) {
    Metadata metadata;
    if (answer.status == kUnauthorized || answer.status == kForbidden) {
        metadata.refused = error_of(answer, context).cause;
        return metadata;
    }
    const json body = parse(answer.body);
    if (answer.status != 200 || answer.cut || !body.is_object()) return metadata;
    metadata.app_id = without_secrets(member(body, "id"), context);
    metadata.version = without_secrets(member(body, "runtimeVersion"), context);
    const auto components = body.find("components");
    if (components == body.end() || !components->is_array()) return metadata;
    std::string locks;
    for (const json& component : *components) {
        if (!component.is_object() || !member(component, "type").starts_with("lock.")) continue;
        const std::string name = member(component, "name");
        if (name == store) return metadata;
        locks += (locks.empty() ? "" : ", ") + without_secrets(name, context);
    }
    metadata.note = "the sidecar has no lock component " + std::string(store) +
                    (locks.empty() ? ", nor any other" : "; it has " + locks);
    return metadata;
}

}  // namespace quorumlock::nodes::dapr
