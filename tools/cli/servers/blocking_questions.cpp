#include "tools/cli/servers/blocking_questions.h"

#include <optional>
#include <utility>

#include "lib/nodes/redis/connecting/seed_question.h"
#include "tools/cli/common/own_loop.h"
#include "tools/cli/servers/redis_questions.h"

namespace quorumlock::cli {

void ask_a_seed(const nodes::NodeUri& uri, std::string command, Nanos limit, TakeReply take) {
    struct Events final : nodes::SeedQuestion::Events {
        bool on_seed_reply(const resp::Value& reply, const nodes::NodeUri& seed) override {
            take(reply, seed);
            loop.end();
            return true;
        }
        void on_no_seed(const Cause& /*cause*/) override { loop.end(); }
        TakeReply take;
        OwnLoop loop;
    } events;
    events.take = std::move(take);
    if (uri.seeds.empty() || !events.loop.open()) return;
    nodes::SeedQuestion question(uri, std::move(command), limit, events.loop.env(), events);
    question.ask();
    events.loop.run();
}

Cause ask_a_server(nodes::NodeUri& uri, const std::vector<BlockingQuestion>& questions,
                   Nanos limit) {
    struct Events final : nodes::QuestionEvents {
        explicit Events(const std::vector<BlockingQuestion>& all) : questions(all) {}
        void on_connected() override {
            for (const BlockingQuestion& each : questions) server->ask_encoded(each.command);
            server->send();
        }
        void on_answer(std::size_t index, const resp::Value& reply) override {
            questions[index].take(reply);
        }
        void on_batch_answered() override {
            server->stop();
            loop.end();
        }
        void on_failed(const Cause& cause) override {
            failure = cause;
            loop.end();
        }
        const std::vector<BlockingQuestion>& questions;
        Cause failure;
        OwnLoop loop;
        std::optional<nodes::RedisQuestions> server;
    } events(questions);
    if (const auto opened = events.loop.open(); !opened)
        return {CauseClass::unreachable, opened.error().message()};
    events.server.emplace(uri, limit, events.loop.env(), events).start();
    events.loop.run();
    uri = events.server->uri();
    return events.failure;
}

}  // namespace quorumlock::cli
