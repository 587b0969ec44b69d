// Checks how fit one server is for locks, on a connection of its own, with questions that leave
// nothing behind. tools/cli/doctor judges the answers.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <quorumlock/cause.h>

#include "lib/env/env.h"
#include "lib/nodes/node_uri.h"
#include "tools/cli/servers/redis_facts.h"
#include "tools/cli/servers/redis_questions.h"

namespace quorumlock::nodes {

/// The server's wall clock, from its reply to TIME.
std::optional<Nanos> shown_time(const resp::Value& reply);

struct CheckupOptions {
    Nanos time_limit{0};  ///< For connecting, and then for each answer.
    Nanos clock_span{0};  ///< Between the two readings of the clock.
    std::string client_name;
    std::string tag;                    ///< In a cluster: the hash tag of a slot on this server.
    std::string resource;               ///< Empty: not checked.
    std::string scan_pattern;           ///< Empty: no SCAN.
    std::size_t scan_limit = 0;         ///< About how many keys to check at most.
    Nanos scan_max_ttl = Nanos::max();  ///< Keys that live longer count as odd too.
    std::string prefix;                 ///< In front of `resource`, `scan_pattern` and all keys.
    bool reads_mark = false;  ///< Also asks all that a client needs to judge the server's mark.
    std::string node_id;      ///< In a cluster.
};

class CheckupEvents {
  public:
    /// Everything that could be found out is in facts().
    virtual void on_checked() = 0;

  protected:
    ~CheckupEvents() = default;
};

class RedisCheckup final : private QuestionEvents {
  public:
    RedisCheckup(NodeUri uri, CheckupOptions options, env::Env& env, CheckupEvents& events);

    /// Call this once. on_checked() comes once, in a later event, in bounded time.
    void start();
    const RedisFacts& facts() const noexcept { return facts_; }
    const NodeUri& uri() const noexcept { return questions_.uri(); }
    const std::vector<std::string>& addresses() const noexcept {
        return questions_.session().addresses();
    }
    const CheckupOptions& options() const noexcept { return options_; }
    Nanos time_limit() const noexcept { return options_.time_limit; }
    /// A key that nobody else uses.
    const std::string& probe_key() const noexcept { return probe_key_; }

  private:
    enum class Part : std::uint8_t {
        select,
        select_in_script,
        time_in_script,
        right,  ///< Question::right says which.
        resource,
        counter,     ///< The counter of that resource.
        place,       ///< The first place of a semaphore of that name.
        place_note,  ///< The note of that place's holder.
        line,        ///< The line of its waiters, or of any lock.
        holder,      ///< What its key has.
        appendfsync,
        config_set,
        save,
        min_replicas,
        no_failover,
        node_timeout,
        config_name,
        user,
        shard,
        sentinels,
        record,
        record_write,
        mark,
        mark_right,
        served,
        digest,
        lost,  ///< The memo, as is the next one.
        over,
        statistics,
        replicas,
        clock,
        scan,
        pttl,
    };
    struct Question {
        Part part = Part::right;
        Right right = Right::ping;
    };
    void on_connected() override;
    void on_answer(std::size_t index, const resp::Value& reply) override;
    void on_batch_answered() override;
    void on_failed(const Cause& cause) override;

    void ask(Question question, std::initializer_list<std::string_view> words);
    void ask_first();
    void ask_rights();
    void ask_mark();
    void ask_digests();
    void ask_history();
    void ask_last();
    void ask_clock();
    void ask_scan();
    void take_user(std::string_view error);
    void take_right(Right right, const resp::Value& reply);
    void take_min_replicas(const resp::Value& reply);
    void take_mark(Part part, const resp::Value& reply);
    void take_record(std::string_view value);
    void take_keys(const resp::Value& reply);
    void take_clock(const resp::Value& reply);
    void end(const Cause& cause);

    const CheckupOptions options_;
    env::Env& env_;
    CheckupEvents& events_;
    RedisFacts facts_;
    std::string probe_key_;
    RedisQuestions questions_;
    std::vector<Question> open_;  ///< The questions of this batch.
    int clock_looks_ = 0;
    std::vector<std::string> digests_;  ///< Of the memos `lost` and `over`.
    bool subscribed_ = false;           ///< Or it was refused. No question can follow it.
    std::string cursor_ = "0";
    std::vector<std::string> keys_;  ///< From the last SCAN, in the order of their PTTLs.
    std::size_t next_key_ = 0;
    env::TimerOf<&RedisCheckup::ask_clock> second_look_{*this};
};

}  // namespace quorumlock::nodes
