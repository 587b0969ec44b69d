#include "lib/nodes/redis/error_outcome.h"

#include <variant>

namespace quorumlock::nodes {

namespace {

ErrorOutcome::Undo fate_of_release(const ErrorMeaning& meaning, const Outstanding& entry,
                                   bool in_cluster) noexcept {
    // ClusterNode sends these again: to another server, or with one key (rule C5).
    const bool by_one_key = meaning.what == ServerError::cluster && entry.with_readers();
    const bool elsewhere = in_cluster && (meaning.what == ServerError::moved || by_one_key);
    if (meaning.what == ServerError::wrongtype || (elsewhere && entry.to != nullptr)) {
        return ErrorOutcome::Undo::answered;
    }
    // A RELEASE may run twice without harm (rule N2).
    return entry.needless ? ErrorOutcome::Undo::unchanged : ErrorOutcome::Undo::repeat;
}

ErrorOutcome::Reconnect fate_of_connection(ServerError error, const Outstanding& entry) noexcept {
    // The removal of a note precedes a release, whose reply can reveal a loss (rule R12).
    const bool is_replica = error == ServerError::readonly && entry.step != Step::write_note;
    // The password or the role has changed, so a new handshake is needed.
    if (error == ServerError::noauth || is_replica) return ErrorOutcome::Reconnect::yes;
    // A primary without its replicas may be cut off, and may have a successor by now.
    if (error == ServerError::no_replicas) return ErrorOutcome::Reconnect::to_new_primary;
    if (error == ServerError::moved) return ErrorOutcome::Reconnect::as_cluster;
    return ErrorOutcome::Reconnect::no;
}

}  // namespace

ErrorOutcome error_outcome(const ErrorMeaning& meaning, const Outstanding& entry, bool in_cluster,
                           bool refuses_unguarded) noexcept {
    ErrorOutcome outcome;
    // A read changes nothing, whatever the error (rule N4).
    const bool reads = entry.only_reads();
    const bool failed = (meaning.not_applied && !entry.partly_applied()) || reads;
    outcome.vote = failed ? NodeVote::failed : NodeVote::unknown;

    if (entry.step == Step::acquire && failed) outcome.undo = ErrorOutcome::Undo::needless;
    if (entry.must_be_done()) outcome.undo = fate_of_release(meaning, entry, in_cluster);

    outcome.hides_history = std::holds_alternative<requests::History>(entry.request) &&
                            meaning.what == ServerError::noperm;
    const bool unguarded = outcome.hides_history && refuses_unguarded;
    outcome.reconnect =
        unguarded ? ErrorOutcome::Reconnect::yes : fate_of_connection(meaning.what, entry);
    return outcome;
}

}  // namespace quorumlock::nodes
