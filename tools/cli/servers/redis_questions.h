// Sends questions to one Redis server on a connection of its own. They are sent in batches: the
// next batch follows when the last one has all its answers.
#pragma once

#include <cstddef>
#include <deque>
#include <initializer_list>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <quorumlock/cause.h>

#include "lib/env/env.h"
#include "lib/nodes/node_uri.h"
#include "lib/nodes/redis/connecting/redis_session.h"
#include "lib/nodes/redis/connecting/seed_question.h"
#include "lib/nodes/redis/endpoints/endpoint_watch.h"

namespace quorumlock::nodes {

/// The text of a cause, for a server that has answered all questions before the first write.
Cause writes_stall(const std::string& limit);

/// The text of a cause, for a reply to SCAN that is neither an error nor a cursor with its keys.
std::string odd_scan_text(const resp::Value& reply);

struct ClusterPrimary {
    NodeUri uri;
    std::string tag;  ///< The hash tag of its highest slot.
    std::string id;   ///< Its node id.
};
/// The key of a server's mark. The last two are empty outside a cluster. Rule G10.
std::string server_mark_key(std::string_view prefix, std::string_view id = {},
                            std::string_view tag = {});
/// The primaries of `cluster` in the reply of `seed` to slots_question().
std::vector<ClusterPrimary> primaries_in(const resp::Value& reply, const NodeUri& seed,
                                         const NodeUri& cluster);

class QuestionEvents {
  public:
    /// The first batch can be sent now.
    virtual void on_connected() = 0;
    /// `index`: the question's place in its batch. Questions that are asked now belong to the same
    /// batch.
    virtual void on_answer(std::size_t index, const resp::Value& reply) = 0;
    virtual void on_batch_answered() = 0;
    /// The server was not reached, stopped answering, or refuses all questions. Nothing follows
    /// until start() is called again.
    virtual void on_failed(const Cause& cause) = 0;

  protected:
    ~QuestionEvents() = default;
};

class RedisQuestions final : private SessionEvents,
                             private SeedQuestion::Events,
                             private PrimaryWatch::Events {
  public:
    /// `time_limit` applies to connecting, and then to each answer. If Sentinels or endpoints lead
    /// to the server, they are asked first.
    RedisQuestions(NodeUri uri, Nanos time_limit, env::Env& env, QuestionEvents& events);

    /// Connects and logs in. Events come later.
    void start();
    void ask(std::initializer_list<std::string_view> words);
    /// `command` is RESP.
    void ask_encoded(std::string command);
    /// For SCAN, whose reply may be large, because other programs choose the length of their keys.
    void ask_for_keys(std::initializer_list<std::string_view> words);
    /// Sends the questions that were asked.
    void send();
    /// For a short first batch that only reads: send() does not wait for the login's reply.
    void skip_login_check() noexcept { admitted_ = true; }
    /// Ends the connection. No event follows.
    void stop();

    const RedisSession& session() const noexcept { return session_; }
    const NodeUri& uri() const noexcept { return uri_; }
    // Reasons for on_failed().
    bool met_cluster() const noexcept { return met_cluster_; }
    bool met_long_keys() const noexcept { return met_long_keys_; }
    bool met_unfinished_failover() const noexcept {
        return endpoints_ && endpoints_->met_unfinished_failover();
    }
    bool has_wrong_password() const noexcept { return has_wrong_password_; }
    /// After a timeout: the index of the question that got no answer. nullopt: the server has not
    /// replied at all, or this process was paused.
    std::optional<std::size_t> unanswered() const noexcept { return unanswered_; }
    /// When send() was last called.
    Instant sent() const noexcept { return sent_; }

  private:
    void on_connected() override;
    void on_heard() override;
    resp::Size next_reply_size() override;
    void on_reply(const resp::Value& reply) override;
    void on_disconnected(const Cause& cause) override;
    bool on_seed_reply(const resp::Value& reply, const NodeUri& seed) override;
    void on_no_seed(const Cause& cause) override { fail(cause); }
    void on_primary(const HostAndPort& place) override;
    void on_no_primary(const Cause& cause) override { fail(cause); }
    void on_cluster() override;
    void write_unsent();
    void on_alarm();
    void fail(Cause cause);

    NodeUri uri_;
    const Nanos limit_;
    env::Env& env_;
    QuestionEvents& events_;
    RedisSession session_;
    std::optional<SeedQuestion> sentinels_;
    std::optional<EndpointWatch> endpoints_;
    env::TimerOf<&RedisQuestions::on_alarm> alarm_{*this};
    std::deque<std::string> unsent_;
    std::size_t asked_ = 0, answered_ = 0;  ///< Of this batch.
    std::optional<std::size_t> scan_;       ///< The index of this batch's SCAN.
    Instant sent_{};
    bool logging_in_ = false;
    bool admitted_ = false;  ///< A reply has shown that the server wants no further login.
    int pauses_ = 0;         ///< Of this process, since the last reply.
    std::optional<std::size_t> unanswered_;
    bool has_wrong_password_ = false;
    bool met_cluster_ = false;
    bool met_long_keys_ = false;
    bool spoke_ = false;  ///< The server has replied, so its address is right.
    Cause unread_;        ///< Why the password could not be read.
};

}  // namespace quorumlock::nodes
