// What each error reply means for each kind of request.
#include "lib/nodes/redis/error_outcome.h"

#include <gtest/gtest.h>

#include <cstdint>

namespace quorumlock::nodes {
namespace {

class ErrorOutcomes : public ::testing::Test, public AnswerEvents {
  protected:
    using Undo = ErrorOutcome::Undo;
    using Reconnect = ErrorOutcome::Reconnect;

    void on_answer(std::uint32_t, const Answer&) override {}

    /// A request whose answer somebody awaits.
    Outstanding awaited(Step step) {
        Outstanding entry;
        entry.step = step;
        entry.token.hex.fill('0');
        entry.to = this;
        return entry;
    }
};

TEST_F(ErrorOutcomes, a_request_has_failed_only_if_it_certainly_wrote_nothing) {
    Outstanding fallback = awaited(Step::acquire);
    fallback.request.emplace<requests::ScriptAcquire>().may_be_locked = true;
    const struct {
        const char* error;
        Outstanding entry;
        NodeVote vote;
        Undo undo;
    } rows[] = {
        {"OOM for an acquire", awaited(Step::acquire), NodeVote::failed, Undo::needless},
        {"ERR for an acquire", awaited(Step::acquire), NodeVote::unknown, Undo::unchanged},
        {"OOM after a SET", fallback, NodeVote::unknown, Undo::unchanged},
        {"OOM for an extension", awaited(Step::extend), NodeVote::failed, Undo::unchanged},
        {"ERR for an extension", awaited(Step::extend), NodeVote::unknown, Undo::unchanged},
        {"ERR for a read", awaited(Step::inspect), NodeVote::failed, Undo::unchanged},
        {"ERR for a ping", Outstanding{}, NodeVote::failed, Undo::unchanged},
    };
    for (const auto& row : rows) {
        const ErrorOutcome outcome = error_outcome(
            classify(row.error), row.entry, /*in_cluster=*/false, /*refuses_unguarded=*/false);
        EXPECT_EQ(outcome.vote, row.vote) << row.error;
        EXPECT_EQ(outcome.undo, row.undo) << row.error;
    }
}

TEST_F(ErrorOutcomes, a_release_is_repeated_unless_that_is_useless_or_the_cluster_does_it) {
    const Outstanding release = awaited(Step::release);
    Outstanding unawaited = release, needless = release, reader = release;
    unawaited.to = nullptr;
    needless.needless = true;
    reader.token = release.token.for_reader();
    Outstanding by_one_key = reader;
    by_one_key.alone = true;
    const struct {
        const char* error;
        Outstanding entry;
        Undo on_server, in_cluster;
    } rows[] = {
        {"BUSY", release, Undo::repeat, Undo::repeat},
        {"ERR on no list", release, Undo::repeat, Undo::repeat},
        {"BUSY after a failed acquire", needless, Undo::unchanged, Undo::unchanged},
        {"WRONGTYPE", unawaited, Undo::answered, Undo::answered},
        {"MOVED", release, Undo::repeat, Undo::answered},
        {"MOVED without a listener", unawaited, Undo::repeat, Undo::repeat},
        {"TRYAGAIN for a writer", release, Undo::repeat, Undo::repeat},
        {"TRYAGAIN for a reader", reader, Undo::repeat, Undo::answered},
        {"TRYAGAIN for one key", by_one_key, Undo::repeat, Undo::repeat},
    };
    for (const auto& row : rows) {
        for (const bool in_cluster : {false, true}) {
            const ErrorOutcome outcome = error_outcome(classify(row.error), row.entry, in_cluster,
                                                       /*refuses_unguarded=*/false);
            EXPECT_EQ(outcome.undo, in_cluster ? row.in_cluster : row.on_server)
                << row.error << ", in a cluster: " << in_cluster;
        }
    }
}

TEST_F(ErrorOutcomes, only_an_error_that_outdates_the_handshake_ends_the_connection) {
    const Outstanding acquire = awaited(Step::acquire);
    Outstanding history;
    history.request = requests::History{};
    const struct {
        const char* error;
        Outstanding entry;
        Reconnect usually, if_strict;
        bool hides_history = false;
    } rows[] = {
        {"OOM", acquire, Reconnect::no, Reconnect::no},
        {"NOAUTH", acquire, Reconnect::yes, Reconnect::yes},
        {"READONLY", acquire, Reconnect::yes, Reconnect::yes},
        {"READONLY for a note", awaited(Step::write_note), Reconnect::no, Reconnect::no},
        {"NOREPLICAS", acquire, Reconnect::to_new_primary, Reconnect::to_new_primary},
        {"MOVED", acquire, Reconnect::as_cluster, Reconnect::as_cluster},
        {"NOPERM", acquire, Reconnect::no, Reconnect::no},
        {"NOPERM for INFO", history, Reconnect::no, Reconnect::yes, /*hides_history=*/true},
        {"BUSY for INFO", history, Reconnect::no, Reconnect::no},
    };
    for (const auto& row : rows) {
        for (const bool strict : {false, true}) {
            const ErrorOutcome outcome =
                error_outcome(classify(row.error), row.entry, /*in_cluster=*/false, strict);
            EXPECT_EQ(outcome.reconnect, strict ? row.if_strict : row.usually)
                << row.error << ", strict: " << strict;
            EXPECT_EQ(outcome.hides_history, row.hides_history) << row.error;
        }
    }
}

}  // namespace
}  // namespace quorumlock::nodes
