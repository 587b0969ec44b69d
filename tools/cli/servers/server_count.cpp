#include "tools/cli/servers/server_count.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "lib/nodes/redis/connecting/redis_handshake.h"
#include "lib/nodes/redis/redis_commands.h"
#include "lib/resp/writer.h"

namespace quorumlock::nodes {

ServerCount::ServerCount(const RedisCheckup& checkup, env::Env& env, CheckupEvents& events)
    : checkup_(checkup), by_key_(checkup.facts().run_id().empty()), env_(env), events_(events) {
    // A balancer that picks one of two servers at random is missed once in 32,768 times.
    constexpr std::size_t kConnections = 16;
    const std::vector<std::string>& addresses = checkup.addresses();
    for (std::size_t i = 0; i < kConnections; ++i) {
        Call& call = calls_.emplace_back(*this, checkup.uri(), checkup.time_limit());
        Cause unread;
        (void)call.session.read_password(unread);  // The checkup reports that.
        call.session.connect(addresses.empty() ? "" : addresses[i % addresses.size()]);
    }
    env.arm(alarm_, env.event_now() + 2 * checkup.time_limit());
}

void ServerCount::Call::on_connected() {
    const RedisCheckup& checkup = all.checkup_;
    std::string out;
    if (append_auth(out, checkup.uri(), session.password())) ++replies_due;
    if (!all.by_key_) return session.write(out + resp::command({"INFO"}));
    if (checkup.uri().database != 0) {
        resp::append_command(out, {"SELECT", resp::Decimal(checkup.uri().database).view()});
        ++replies_due;
    }
    const resp::Decimal life(whole_ms(10 * checkup.time_limit()));
    session.write(out +
                  resp::command({"SET", checkup.probe_key(), "checkup", "NX", "PX", life.view()}));
}

void ServerCount::Call::on_reply(const resp::Value& reply) {
    if (replies_due == 0 || --replies_due > 0) return;
    has_key = all.by_key_ && reply.type == resp::Type::status && !all.cleans_up_;
    if (has_key) ++all.grants_;
    const std::string_view run_id = run_id_in(reply.text);
    if (!run_id.empty() && !is_replica_now(reply.text)) all.run_ids_.emplace(run_id);
    all.on_call_done();
}

void ServerCount::Call::on_disconnected(const Cause& /*cause*/) {
    session.drop();
    has_key = false;
    if (std::exchange(replies_due, 0) > 0) all.on_call_done();
}

void ServerCount::on_call_done() {
    if (std::ranges::all_of(calls_, [](const Call& call) { return call.replies_due == 0; })) {
        env_.arm(alarm_, env_.event_now());
    }
}

/// Deletes the keys, and then comes here again.
void ServerCount::finish() {
    cleans_up_ = false;
    for (Call& call : calls_) {
        call.replies_due = call.has_key ? 1 : 0;
        if (std::exchange(call.has_key, false)) {
            call.session.write(resp::command({"DEL", checkup_.probe_key()}));
            cleans_up_ = true;
        } else {
            call.session.drop();
        }
    }
    if (cleans_up_) return env_.arm(alarm_, env_.event_now() + checkup_.time_limit());
    events_.on_checked();
}

}  // namespace quorumlock::nodes
