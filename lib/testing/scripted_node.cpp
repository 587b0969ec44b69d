#include <quorumlock/testing/scripted_node.h>

#include <algorithm>
#include <chrono>
#include <mutex>
#include <optional>
#include <utility>

#include "lib/base/check.h"
#include "lib/nodes/memory_steps.h"

namespace quorumlock::testing {

using nodes::Answer;
using nodes::Step;

/// A question with copies of its arguments, and later its answer.
struct ScriptedNode::Asked {
    Asked(const nodes::Ask& ask, nodes::Ticket its_ticket, nodes::AnswerEvents* events,
          std::uint32_t its_tag)
        : ticket(its_ticket), to(events), tag(its_tag), resource(ask.resource), ask_(ask) {
        if (ask.token != nullptr) token_ = *ask.token;
        if (ask.mark != nullptr) mark_ = *ask.mark;
    }

    nodes::Ask ask() const {
        nodes::Ask copy = ask_;
        copy.resource = resource;
        copy.token = token_ ? &*token_ : nullptr;
        copy.mark = &mark_;
        copy.note = {};
        copy.line = {};
        copy.want_remaining = true;
        return copy;
    }

    nodes::Ticket ticket;
    nodes::AnswerEvents* to;  ///< Null: given up.
    std::uint32_t tag;
    std::string resource;
    Connection* from = nullptr;
    Answer answer{};
    std::string text{};  ///< Of the answer.

  private:
    nodes::Ask ask_;
    std::optional<Token> token_;
    nodes::Mark mark_;
};

/// One service's use of a node.
class ScriptedNode::Connection final : public nodes::Node {
  public:
    explicit Connection(ScriptedNode& node) : node_(node) {}
    /// For a service that owns it. The test's node lives on when the service has ended.
    Connection(std::shared_ptr<ScriptedNode> node, std::shared_ptr<nodes::Loop> loop)
        : kept_(std::move(node)), node_(*kept_) {
        live_on(std::move(loop));
    }
    ~Connection() override;

    void live_on(std::shared_ptr<nodes::Loop> loop);
    bool has_loop() const noexcept { return loop_ != nullptr; }
    Instant now() const noexcept { return loop_->now(); }
    /// Calls f(events, index) if the service has opened the node.
    template <class F>
    void report(const F& f) const {
        if (events_ != nullptr) f(*events_, index_);
    }
    void answer_later(Asked asked);

    void open(int index, nodes::NodeEvents& events) override;
    bool ready() const noexcept override { return node_.is_ready && !closed_; }
    bool settled() const noexcept override { return node_.settled(); }
    nodes::Abilities abilities() const noexcept override { return node_.abilities(); }
    void prepare_wake() override;
    bool can_wake() const noexcept override { return node_.notifies && ready(); }
    nodes::Ticket ask(const nodes::Ask& ask, nodes::AnswerEvents& to, std::uint32_t tag) override;
    void give_up(nodes::Ticket ticket, bool unresponsive) override;
    void undo(std::string_view resource, const Token& token, Nanos ttl) override;
    std::size_t pending_undos() const noexcept override;
    void close() override;
    nodes::NodeStatus status() const override;
    const std::string& label() const noexcept override { return node_.label(); }

  private:
    void deliver();

    const std::shared_ptr<ScriptedNode> kept_;
    ScriptedNode& node_;
    std::shared_ptr<nodes::Loop> loop_;
    int index_ = 0;
    nodes::NodeEvents* events_ = nullptr;
    bool closed_ = false;
    std::deque<Asked> answers_, answers_now_;
    std::size_t hung_undos_ = 0;  ///< Its share of Private::hung_undos.
};

struct ScriptedNode::Private {
    explicit Private(ScriptedNode& node) : direct(node) {}

    /// Calls f(events, index) for each service, without the mutex, because a service may ask.
    template <class F>
    void report(const F& f) {
        std::unique_lock lock(mutex);
        const std::vector<Connection*> all = connections;
        lock.unlock();
        for (const Connection* connection : all) connection->report(f);
    }
    nodes::NodeStatus status_of(const ScriptedNode& node, bool closed) const {
        nodes::NodeStatus status;
        status.label = node.label();
        status.kind = "scripted";
        status.ready = node.is_ready && !closed;
        if (!status.ready) status.cause = closed ? closed_cause : node.cause;
        return status;
    }

    /// Services in real time have a thread each. This guards what their connections change.
    std::mutex mutex;
    std::vector<Connection*> connections;
    std::shared_ptr<nodes::Loop> last_loop;  ///< The clock when no connection is left.
    std::deque<Asked> hanging;
    nodes::Ticket last_ticket = 0;
    std::size_t hung_undos = 0;  ///< Like `unconfirmed_undos`, but without the test's changes.
    /// The public maps say what a resource has, because a test may change them. This adds readers.
    std::map<std::string, nodes::MemoryResource> resources;
    const Cause closed_cause{CauseClass::closed, "the service is closed"};
    Connection direct;  ///< Serves the methods of the node itself.
};

namespace {

bool has_key_at(const ScriptedNode& node, const std::string& resource, Instant now) {
    const auto key = node.keys.find(resource);
    return key != node.keys.end() && key->second.until > now;
}

}  // namespace

// ---- one service's connection ----

ScriptedNode::Connection::~Connection() {
    if (kept_ == nullptr) return;  // It is a part of the node.
    Private& shared = *node_.private_;
    const std::lock_guard lock(shared.mutex);
    std::erase(shared.connections, this);
    std::erase_if(shared.hanging, [this](const Asked& one) { return one.from == this; });
    shared.last_loop = loop_;
}

void ScriptedNode::Connection::live_on(std::shared_ptr<nodes::Loop> loop) {
    Private& shared = *node_.private_;
    const std::lock_guard lock(shared.mutex);
    if (loop_ == nullptr) shared.connections.push_back(this);
    loop_ = std::move(loop);
}

void ScriptedNode::Connection::open(int index, nodes::NodeEvents& events) {
    QL_CHECK(loop_ != nullptr);
    const std::lock_guard lock(node_.private_->mutex);
    index_ = index;
    events_ = &events;
    closed_ = node_.closed_ = false;
}

void ScriptedNode::Connection::prepare_wake() {
    const std::lock_guard lock(node_.private_->mutex);
    node_.prepare_wake();
}

nodes::Ticket ScriptedNode::Connection::ask(const nodes::Ask& ask, nodes::AnswerEvents& to,
                                            std::uint32_t tag) {
    Private& shared = *node_.private_;
    const std::lock_guard lock(shared.mutex);
    node_.log.emplace_back(node_step_name(ask.step));
    if (ask.step == Step::acquire) node_.tokens.emplace_back(ask.token->view());
    Asked asked(ask, ++shared.last_ticket, &to, tag);
    asked.from = this;
    const Mode its = closed_ ? Mode::fail : node_.take_mode();
    if (its == Mode::lose) node_.keys.clear();
    if (its == Mode::normal || its == Mode::lose || its == Mode::apply_and_hang)
        node_.apply(asked, now());
    if (its == Mode::refuse) node_.refuse(asked);
    if (its == Mode::fail || its == Mode::unknown) {
        asked.answer = {.vote = its == Mode::fail ? NodeVote::failed : NodeVote::unknown,
                        .cause = closed_ ? &shared.closed_cause : &node_.cause};
    }
    if (its == Mode::hang || its == Mode::apply_and_hang) {
        shared.hanging.push_back(std::move(asked));
    } else {
        answer_later(std::move(asked));
    }
    return shared.last_ticket;
}

void ScriptedNode::Connection::give_up(nodes::Ticket ticket, bool unresponsive) {
    const std::lock_guard lock(node_.private_->mutex);
    ++node_.given_up;
    if (unresponsive) ++node_.given_up_unresponsive;
    for (auto* queue : {&node_.private_->hanging, &answers_, &answers_now_}) {
        for (Asked& one : *queue) {
            if (one.ticket == ticket) one.to = nullptr;
        }
    }
}

void ScriptedNode::Connection::undo(std::string_view resource, const Token& token, Nanos) {
    Private& shared = *node_.private_;
    const std::lock_guard lock(shared.mutex);
    node_.log.emplace_back("undo");
    if (node_.undo_hangs) {
        if (node_.unconfirmed_undos++ == 0) {  // The test may have confirmed the earlier ones.
            shared.hung_undos = 0;
            for (Connection* each : shared.connections) each->hung_undos_ = 0;
        }
        ++shared.hung_undos;
        ++hung_undos_;
        return;
    }
    const auto key = node_.keys.find(std::string(resource));
    if (key == node_.keys.end()) return;
    if (key->second.token == token.view()) return node_.forget(std::string(resource));
    Asked release({.step = Step::release, .resource = resource, .token = &token}, 0, nullptr, 0);
    node_.apply(release, now());  // It may be one of several readers.
}

/// A close must not wait for the undos of other services.
std::size_t ScriptedNode::Connection::pending_undos() const noexcept {
    const std::lock_guard lock(node_.private_->mutex);
    const std::size_t of_others = node_.private_->hung_undos - hung_undos_;
    return node_.unconfirmed_undos - std::min(node_.unconfirmed_undos, of_others);
}

void ScriptedNode::Connection::close() {
    Private& shared = *node_.private_;
    const std::lock_guard lock(shared.mutex);
    node_.log.emplace_back("close");
    closed_ = true;
    node_.closed_ = std::ranges::all_of(shared.connections, &Connection::closed_);
    for (Asked& one : std::exchange(shared.hanging, {})) {
        if (one.from != this) {
            shared.hanging.push_back(std::move(one));
        } else if (one.to != nullptr) {
            one.answer = {.vote = NodeVote::unknown, .cause = &shared.closed_cause};
            answer_later(std::move(one));
        }
    }
}

nodes::NodeStatus ScriptedNode::Connection::status() const {
    return node_.private_->status_of(node_, closed_);
}

void ScriptedNode::Connection::answer_later(Asked asked) {
    answers_.push_back(std::move(asked));
    if (answers_.size() == 1) loop_->post([this] { deliver(); });
}

void ScriptedNode::Connection::deliver() {
    for (Asked& one : std::exchange(answers_, {})) answers_now_.push_back(std::move(one));
    while (!answers_now_.empty()) {
        Asked one = std::move(answers_now_.front());
        answers_now_.pop_front();
        one.answer.text = one.text;
        if (one.to != nullptr) one.to->on_answer(one.tag, one.answer);
    }
}

// ---- the node ----

ScriptedNode::ScriptedNode(std::string label)
    : label_(std::move(label)), private_(std::make_unique<Private>(*this)) {}

ScriptedNode::~ScriptedNode() = default;

void ScriptedNode::change(bool ready_now, bool settled_now) {
    is_ready = ready_now;
    is_settled = settled_now;
    private_->report([](nodes::NodeEvents& events, int index) { events.on_node_changed(index); });
}

void ScriptedNode::wake() {
    const std::lock_guard lock(private_->mutex);
    mode = Mode::normal;
    next.clear();
    for (Asked& one : std::exchange(private_->hanging, {})) {
        if (one.to == nullptr) continue;
        Connection& from = *one.from;
        apply(one, from.now());
        from.answer_later(std::move(one));
    }
}

void ScriptedNode::notify(const std::string& resource) {
    private_->report(
        [&](nodes::NodeEvents& events, int index) { events.on_wake(index, resource); });
}

void ScriptedNode::notify_moved(const nodes::KeyFilter& moved) {
    private_->report(
        [&](nodes::NodeEvents& events, int index) { events.on_keys_moved(index, moved); });
}

bool ScriptedNode::holds(const std::string& resource) const {
    const std::lock_guard lock(private_->mutex);
    const auto& all = private_->connections;
    if (!all.empty()) return has_key_at(*this, resource, all.back()->now());
    return has_key_at(*this, resource,
                      private_->last_loop ? private_->last_loop->now() : Instant{});
}

std::size_t ScriptedNode::count(const std::string& step) const {
    return static_cast<std::size_t>(std::count(log.begin(), log.end(), step));
}

void ScriptedNode::live_on(std::shared_ptr<nodes::Loop> loop) {
    private_->direct.live_on(std::move(loop));
}

void ScriptedNode::open(int index, nodes::NodeEvents& events) {
    private_->direct.open(index, events);
}

nodes::Ticket ScriptedNode::ask(const nodes::Ask& ask, nodes::AnswerEvents& to, std::uint32_t tag) {
    return private_->direct.ask(ask, to, tag);
}

void ScriptedNode::give_up(nodes::Ticket ticket, bool unresponsive) {
    private_->direct.give_up(ticket, unresponsive);
}

void ScriptedNode::undo(std::string_view resource, const Token& token, Nanos ttl) {
    private_->direct.undo(resource, token, ttl);
}

std::size_t ScriptedNode::pending_undos() const noexcept {
    const bool is_wrapped = private_->direct.has_loop();
    return is_wrapped ? private_->direct.pending_undos() : unconfirmed_undos;
}

void ScriptedNode::close() { private_->direct.close(); }

nodes::NodeStatus ScriptedNode::status() const { return private_->status_of(*this, closed_); }

ScriptedNode::Mode ScriptedNode::take_mode() {
    if (next.empty()) return mode;
    const Mode taken = next.front();
    next.pop_front();
    return taken;
}

void ScriptedNode::refuse(Asked& asked) const {
    const nodes::Ask ask = asked.ask();
    const bool acquires = ask.step == Step::acquire;
    asked.answer = {.vote = ask.step == Step::raise ? NodeVote::absent : NodeVote::refused,
                    .value = -1,
                    .subscribed = acquires && ask.wake && notifies};
    asked.text = acquires ? "somebody else" : "";
}

/// Copies the resource from the public maps, lets the memory node's code do the step, and copies
/// the changes back.
void ScriptedNode::apply(Asked& asked, Instant now) {
    const std::string& name = asked.resource;
    const auto stored = [&](const auto& map) {
        const auto found = map.find(name);
        return found == map.end() ? decltype(found->second){} : found->second;
    };
    const Key key = stored(keys);
    const std::int64_t counter = stored(counters);
    nodes::MemoryResource& its = private_->resources[name];
    // A test may have written any text as another client's token.
    const Token holder =
        key.token == kReaders.view() ? kReaders : Token::parse(key.token).value_or(Token{});
    if (holder != kReaders) its.readers.clear();
    its.holder = holder;
    its.end = key.until;
    its.counter = counter;
    its.counter_end = Instant::max();
    its.mark = marks.contains(name) ? std::make_unique<nodes::Mark>(marks[name]) : nullptr;

    const nodes::Ask ask = asked.ask();
    nodes::MemoryReply reply;
    const nodes::MemorySteps steps{.now = now};
    const auto is_taken = [&](const std::string& key_name) {
        return has_key_at(*this, key_name, now);
    };
    reply.answer.vote = ask.step == Step::survey ? nodes::survey_slots(ask, reply, is_taken)
                                                 : steps.perform(ask, its, reply);

    if (its.end != key.until || its.holder != holder)
        keys[name] = {std::string(its.holder.view()), its.end};
    if (its.end != key.until && its.end == Instant{}) forget(name);
    if (its.counter != counter) counters[name] = its.counter;
    if (its.mark) marks[name] = *its.mark;
    if (its.readers.empty() && its.writer_end <= steps.now) private_->resources.erase(name);

    asked.answer = reply.answer;
    asked.text = reply.text;
    if (reply.answer.vote == NodeVote::failed) asked.answer.cause = &cause;
    if (reply.answer.vote != NodeVote::refused || ask.step == Step::read_mark) return;
    if (is_taken(name)) {
        asked.text = key.token;
        // Redis rounds the time left down.
        if (asked.answer.value > 0)
            asked.answer.value = (key.until - steps.now) / std::chrono::milliseconds(1);
    }
    asked.answer.subscribed = ask.step == Step::acquire && ask.wake && notifies;
}

// ---- a set of nodes ----

ScriptedNodes::ScriptedNodes(int count) {
    for (int i = 0; i < count; ++i) {
        nodes_.push_back(std::make_shared<ScriptedNode>("node" + std::to_string(i)));
    }
}

std::vector<nodes::NodeFactory> ScriptedNodes::factories() const {
    std::vector<nodes::NodeFactory> made;
    for (const auto& node : nodes_) {
        made.push_back([node](std::shared_ptr<nodes::Loop> loop) {
            return std::make_unique<ScriptedNode::Connection>(node, std::move(loop));
        });
    }
    return made;
}

void ScriptedNodes::set_all(ScriptedNode::Mode mode) const {
    for (const auto& node : nodes_) node->mode = mode;
}

void ScriptedNodes::forget(const std::string& resource) const {
    for (const auto& node : nodes_) node->forget(resource);
}

int ScriptedNodes::holding(const std::string& resource) const {
    return static_cast<int>(std::count_if(nodes_.begin(), nodes_.end(),
                                          [&](auto& node) { return node->holds(resource); }));
}

}  // namespace quorumlock::testing
