#include "tools/cli/servers/lock_reading.h"

#include <algorithm>
#include <format>
#include <functional>
#include <list>
#include <optional>
#include <utility>
#include <vector>

#include "lib/nodes/redis/cluster/slot_ranges.h"
#include "lib/nodes/redis/redis_scripts.h"
#include "lib/resp/writer.h"
#include "lib/service/slot_name.h"
#include "tools/cli/servers/lock_search.h"
#include "tools/cli/servers/redis_questions.h"
#include "tools/cli/servers/set_reader.h"
#include "tools/cli/servers/uris.h"

namespace quorumlock::nodes {

/// Reads from one node.
class LockReading final : private SeedQuestion::Events {
  public:
    /// `node`: the index of the keys that it fills in. The references must outlive this.
    LockReading(NodeUri uri, std::size_t node, const WantedLock& wanted,
                const LockSearchOptions& options, FoundLocks& found, env::Env& env);
    ~LockReading();

    bool done() const;

  private:
    class Server;

    void ask_for_primaries();
    bool on_seed_reply(const resp::Value& reply, const NodeUri& seed) override;
    void on_no_seed(const Cause& /*cause*/) override { awaits_map_ = false; }

    NodeUri uri_;
    const std::size_t node_;
    const WantedLock& wanted_;
    const LockSearchOptions& options_;
    FoundLocks& found_;
    env::Env& env_;
    std::list<Server> servers_;  ///< One, or each primary of a cluster.
    std::optional<SeedQuestion> map_question_;
    bool awaits_map_ = false;
};

class LockReading::Server final : private QuestionEvents {
  public:
    Server(NodeUri uri, LockReading& all)
        : all_(all), questions_(std::move(uri), all.options_.time_limit, all.env_, *this) {
        questions_.start();
    }
    bool done() const noexcept { return done_; }

  private:
    using Take = std::function<void(const resp::Value& reply)>;

    /// The names of all slots are a long request, so the others wait until the lock proves free.
    static constexpr int kFirstSlots = 100;

    void on_connected() override {
        const WantedLock& wanted = all_.wanted_;
        takers_.clear();
        questions_.ask({"CLIENT", "SETNAME", all_.options_.client_name});
        takers_.emplace_back([](const resp::Value&) {});
        if (const int database = questions_.uri().database; database != 0) {
            questions_.ask({"SELECT", resp::Decimal(database).view()});
            takers_.emplace_back([this](const resp::Value& reply) {
                if (reply.type == resp::Type::error) end();  // The rest is about another database.
            });
        }
        first_keyed_ = takers_.size();
        if (wanted.as_lock) {
            ask_key(wanted.name);
            want_lines(wanted.name);
            sets_.want({SetKind::readers, wanted.name});
        }
        if (wanted.slots > 0) {
            ask_slots(wanted.as_lock ? std::min(wanted.slots, kFirstSlots) : wanted.slots);
            want_lines(detail::slot_name(wanted.name, 0));
        }
        questions_.skip_login_check();
        send();
    }

    void want_lines(const std::string& name) {
        sets_.want({SetKind::line, name});
        if (const std::string stem = stem_of_slot(name); !stem.empty())
            sets_.want({SetKind::slots_line, stem});
    }

    void ask_key(const std::string& name) {
        FoundLock& lock = all_.found_.by_name[name];
        lock.keys.resize(all_.options_.nodes);
        ask_for_key(questions_, all_.options_, name);
        for (std::size_t index = 0; index < kKeyReplies; ++index) {
            takers_.emplace_back([this, name, index, &lock](const resp::Value& reply) {
                if (reply.type == resp::Type::error) return;
                LockKey& key = lock.keys[all_.node_];
                take_key_reply(index, reply, all_.env_.event_now(), key);
                if (index != 0) return;
                has_key_ = has_key_ || (name == all_.wanted_.name && !key.value.empty());
                if (key.lacks_note()) sets_.want_note(name, key.token());
            });
        }
    }

    /// Asks which of the slots from surveyed_ to `end` are taken.
    void ask_slots(int end) {
        const int first = std::exchange(surveyed_, end), count = end - first;
        std::string stem = all_.options_.prefix;
        detail::append_slot_stem(stem, all_.wanted_.name);
        std::string command = std::format("*{}\r\n", count + 5);
        const auto add = [&command](std::string_view word) {
            command += std::format("${}\r\n{}\r\n", word.size(), word);
        };
        add("EVAL");
        add(kSurveyScript);
        add(std::to_string(count + 1));
        add(stem);
        for (int slot = first; slot < end; ++slot) add(stem + std::to_string(slot));
        add(std::to_string(count));
        questions_.ask_encoded(std::move(command));
        takers_.emplace_back([this, first, count](const resp::Value& reply) {
            if (reply.type != resp::Type::array || reply.size == 0) return;
            const std::string_view marks = reply.elements[0].text;
            for (int i = 0; i < count && i < std::ssize(marks); ++i) {
                if (marks[static_cast<std::size_t>(i)] != '0') taken_.push_back(first + i);
            }
        });
    }

    void on_answer(std::size_t index, const resp::Value& reply) override {
        // Another primary has the lock, and fills in this node's copies.
        if (first_keyed_ == index && reply.type == resp::Type::error &&
            reply.text.starts_with("MOVED "))
            return end();
        if (index < takers_.size()) return takers_[index](reply);
        sets_.on_answer(index - takers_.size(), reply);
    }

    void on_batch_answered() override {
        takers_.clear();
        first_keyed_.reset();
        for (const int slot : std::exchange(taken_, {}))
            ask_key(detail::slot_name(all_.wanted_.name, slot));
        if (!has_key_ && surveyed_ < all_.wanted_.slots) ask_slots(all_.wanted_.slots);
        send();
    }

    /// The questions about sets come last in a batch.
    void send() {
        if (sets_.ask(questions_)) return;
        if (!takers_.empty()) return questions_.send();
        sets_.deliver(all_.found_, all_.node_, all_.env_.event_now());
        end();
    }

    void on_failed(const Cause& /*cause*/) override {
        end();
        if (questions_.met_cluster()) all_.ask_for_primaries();
    }

    void end() {
        questions_.stop();
        done_ = true;
    }

    LockReading& all_;
    RedisQuestions questions_;
    SetReader sets_{all_.options_};
    std::vector<Take> takers_;  ///< For the replies of this batch, up to those about sets.
    /// In the first batch: the index of the first question about a key.
    std::optional<std::size_t> first_keyed_;
    int surveyed_ = 0;        ///< How many slots it has asked about.
    std::vector<int> taken_;  ///< The slots whose keys it has yet to ask for.
    bool has_key_ = false;    ///< That of the lock.
    bool done_ = false;
};

LockReading::LockReading(NodeUri uri, std::size_t node, const WantedLock& wanted,
                         const LockSearchOptions& options, FoundLocks& found, env::Env& env)
    : uri_(std::move(uri)),
      node_(node),
      wanted_(wanted),
      options_(options),
      found_(found),
      env_(env) {
    if (uri_.is_cluster()) {
        ask_for_primaries();
    } else {
        servers_.emplace_back(uri_, *this);
    }
}

LockReading::~LockReading() = default;

bool LockReading::done() const {
    return !awaits_map_ && std::ranges::all_of(servers_, &Server::done);
}

void LockReading::ask_for_primaries() {
    uri_.automatic = false;
    awaits_map_ = true;
    SeedQuestion::Events& self = *this;
    map_question_.emplace(uri_, slots_question(), options_.time_limit, env_, self).ask();
}

bool LockReading::on_seed_reply(const resp::Value& reply, const NodeUri& seed) {
    const std::vector<ClusterPrimary> primaries = primaries_in(reply, seed, uri_);
    for (const ClusterPrimary& primary : primaries) servers_.emplace_back(primary.uri, *this);
    if (!primaries.empty()) awaits_map_ = false;
    return !primaries.empty();
}

LockReadings::LockReadings(const std::vector<std::string>& uris, const WantedLock& wanted,
                           const LockSearchOptions& options, FoundLocks& found, env::Env& env) {
    auto parsed = cli::searchable_servers(uris);
    if (!parsed) return;
    for (NodeUri& uri : *parsed) {
        readings_.push_back(std::make_unique<LockReading>(std::move(uri), readings_.size(), wanted,
                                                          options, found, env));
    }
}

LockReadings::~LockReadings() = default;

bool LockReadings::done(std::size_t node) const { return readings_[node]->done(); }

}  // namespace quorumlock::nodes
