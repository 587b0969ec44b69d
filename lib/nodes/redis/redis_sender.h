// Chooses the request for a step, enters it in the pipeline and writes it to the connection. While
// a connection is being replaced, the bytes wait here for the next one.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include <quorumlock/node.h>

#include "lib/env/env.h"
#include "lib/nodes/redis/connecting/redis_connector.h"
#include "lib/nodes/redis/connecting/silence_watch.h"
#include "lib/nodes/redis/redis_commands.h"
#include "lib/nodes/redis/redis_errors.h"
#include "lib/nodes/redis/redis_pipeline.h"
#include "lib/nodes/redis/redis_wakeups.h"
#include "lib/nodes/redis/server_clock.h"

namespace quorumlock::nodes {

/// An entry that a method returns is valid until the next command is sent.
class RedisSender {
  public:
    /// The references must outlive the sender.
    RedisSender(RedisCommands& commands, RedisConnector& connector, RedisPipeline& pipeline,
                SilenceWatch& silence, RedisWakeups& wakeups, const ServerClock& clock,
                env::Env& env)
        : commands_(commands),
          connector_(connector),
          pipeline_(pipeline),
          silence_(silence),
          wakeups_(wakeups),
          clock_(clock),
          env_(env) {}

    /// For `alone` see requests::Subject.
    Outstanding& ask(const Ask& ask, bool alone = false);
    /// Rule R5: how the next releases on this connection are sent.
    void set_deletion(Deletion deletion) noexcept { deletion_ = deletion; }
    /// Sends the oldest request's fallback. Returns false if it has none, or that is not allowed.
    bool fall_back();
    /// The reply to the oldest request is an error. Returns true if its fallback was sent.
    bool on_error(const ErrorMeaning& error);
    /// Takes the reply to the oldest request. Returns true if a plain INFO must decide instead. The
    /// request has then left the pipeline.
    bool fall_back_to_info(requests::ScriptedInfo request, const resp::Value& reply);
    /// On this connection, the repeated script has reached another process than the handshake too.
    bool script_met_another() const noexcept { return script_met_another_; }

    void ping();
    /// Makes sure that an Identify follows the oldest request, to confirm which server process has
    /// answered it (rule G9).
    void identify_once() {
        if (!pipeline_.has_identify()) identify();
    }
    /// Sends the plain INFO of rule G1 and that of rule G9. They cover all votes before them.
    void check_open_votes();
    void log_in(std::string_view command) { send_housekeeping(requests::LogIn{command}); }
    void ask_for_slots(requests::Slots::Events& to) { send_housekeeping(requests::Slots{&to}); }
    void update_record(std::span<const RecordEntry> entries);
    void exchange_mark(std::string_view command) {
        send_housekeeping(requests::ExchangeMark{command});
    }
    /// Like identify_once(), but the reply also shows whether the server has evicted keys.
    void ask_for_evictions() {
        if (!pipeline_.has_identify())
            pipeline_.mark_identify(send_housekeeping(requests::Identify{/*with_evictions=*/true}));
    }
    /// The next command is for a slot that this cluster member is importing.
    void asking();
    /// Directs the server's notifications to the connection with this id.
    void track(std::int64_t client_id);

    /// A connection is ready: sends the commands that have waited for it.
    void on_ready();
    /// No connection is ready, and the commands in the pipeline will not be sent.
    void reset() {
        written_ = 0;
        waiting_.clear();
        deletion_.reset();
        names_ = {};
        sent_shared_release_ = false;
    }

    protocol::NameGuess& names() noexcept { return names_; }
    /// When the last handshake, ping or INFO was sent.
    Instant last_asked() const noexcept { return std::max(asked_at_, connector_.greeted_at()); }
    /// See NodeStatus::commands.
    std::uint64_t commands_sent() const noexcept { return commands_sent_; }

  private:
    requests::Any choose(const Ask& ask, bool alone);
    requests::Any choose_acquire(const Ask& ask);
    requests::Any choose_release(const Ask& ask, bool alone);
    Outstanding& push(std::optional<Step> step, const requests::Any& request);
    Outstanding& send_housekeeping(const requests::Any& request);
    void encode(Outstanding& entry);
    void write(std::string_view bytes);
    bool by_text() const noexcept { return !connector_.server().loads_scripts; }
    void write_caching();
    void subscribe(const Ask& ask, const requests::Any& request);
    std::string_view key_for_info(Step step, std::string_view resource);
    // With a `key`, these two send a ScriptedInfo.
    void ask_history(std::string_view key = {});
    void identify(std::string_view key = {});
    Outstanding& send_info_script(const requests::ScriptedInfo& request);
    bool identify_after(const Outstanding& entry);
    RedisSession& session() noexcept { return connector_.session(); }
    const KnownServer& known_server() const noexcept { return connector_.known_server(); }

    RedisCommands& commands_;
    RedisConnector& connector_;
    RedisPipeline& pipeline_;
    SilenceWatch& silence_;
    RedisWakeups& wakeups_;
    const ServerClock& clock_;
    env::Env& env_;
    requests::Wire wire_{commands_, clock_};

    std::uint64_t written_ = 0;  ///< Bytes written to this connection, or to waiting_.
    std::string waiting_;        ///< The commands that wait for the next connection.
    std::uint64_t commands_sent_ = 0;
    Instant asked_at_{};
    bool sent_shared_script_ =
        false;  ///< The text of a reader's ACQUIRE was sent on this connection.
    bool sent_line_script_ = false;  ///< The text of the line's script was sent on this connection.
    /// The text of a reader's RELEASE was sent on this connection, or waits for the next one.
    bool sent_shared_release_ = false;
    bool info_script_failed_ = false;  ///< On this connection: see fall_back_to_info().
    bool script_met_another_ = false;
    std::string info_key_;  ///< The key of the next ScriptedInfo.
    protocol::NameGuess names_;
    /// Our locks have had a note in their value: see choose_release().
    bool writes_notes_ = false;
    bool asked_for_import_ = false;     ///< The last command was ASKING.
    std::optional<Deletion> deletion_;  ///< Empty until this connection has sent FindDeletion.
};

}  // namespace quorumlock::nodes
