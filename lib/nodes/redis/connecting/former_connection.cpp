#include "lib/nodes/redis/connecting/former_connection.h"

#include "lib/nodes/redis/redis_errors.h"

namespace quorumlock::nodes {

using resp::Type;

void FormerConnection::on_lost(std::int64_t client_id, std::string_view run_id) {
    if (client_id != 0 && !run_id.empty()) {
        to_kill_ = client_id;
        run_id_ = run_id;
    } else {
        unkillable_ = true;
    }
}

std::optional<Former> FormerConnection::settle(std::string_view run_id, bool behind_proxy,
                                               bool kill_former) {
    kill_note_.clear();
    const bool restarted = !run_id_.empty() && !run_id.empty() && run_id_ != run_id;
    // The connections of the old process are gone.
    if (restarted && !behind_proxy) return Former::replaced;
    // On another process, the id may belong to somebody else's connection.
    if ((run_id.empty() || restarted) && to_kill_ != 0) {
        to_kill_ = 0;
        unkillable_ = true;
    }
    if (!kill_former || to_kill_ == 0) {
        return kill_former && unkillable_ ? Former::unsure : Former::killed;
    }
    return std::nullopt;
}

std::optional<Former> FormerConnection::on_kill_reply(const resp::Value& reply) {
    if (reply.type == Type::error && !reply.text.starts_with("ERR No such client")) {
        const ErrorMeaning& meaning = classify(reply.text);
        if (!meaning.forbidden() && meaning.what != ServerError::other) return std::nullopt;
        unkillable_ = true;
        kill_note_ =
            "CLIENT KILL is refused, so after a broken connection a lock may be left for "
            "up to its TTL: " +
            cause_of(reply.text).text;
    } else if (reply.type != Type::error && reply.type != Type::integer &&
               reply.type != Type::status) {
        return std::nullopt;
    }
    return unkillable_ ? Former::unsure : Former::killed;
}

void FormerConnection::forget() noexcept {
    to_kill_ = 0;
    unkillable_ = false;
}

}  // namespace quorumlock::nodes
