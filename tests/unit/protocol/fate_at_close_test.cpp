// What each kind of close does to each kind of lock. Rule R6.
#include "lib/protocol/fate_at_close.h"

#include <gtest/gtest.h>

#include <string>

namespace quorumlock::protocol {
namespace {

/// The fates if the work continues, has ended, ends with the exit, and is unaware of the close.
std::string fates_of(const LockAtClose& lock, bool nodes_can_swap = true) {
    std::string fates;
    for (const WorkAtClose work : {WorkAtClose::continues, WorkAtClose::has_ended,
                                   WorkAtClose::ends_with_exit, WorkAtClose::unaware}) {
        switch (fate_at_close(lock, work, nodes_can_swap)) {
            case Fate::release:
                fates += " release";
                break;
            case Fate::release_after_delay:
                fates += " delay";
                break;
            case Fate::exit_grace:
                fates += " grace";
                break;
            case Fate::leave_until_expiry:
                fates += " leave";
                break;
        }
    }
    return fates.substr(1);
}

TEST(FateAtClose, a_lock_without_work_is_released_if_the_program_knows_of_the_close) {
    EXPECT_EQ(fates_of({}), "release release release release");
    EXPECT_EQ(fates_of({.is_held = true}), "release release release leave");
}

TEST(FateAtClose, running_work_keeps_its_lock) {
    EXPECT_EQ(fates_of({.is_held = true, .has_work = true}), "leave release grace leave");
}

TEST(FateAtClose, the_grace_needs_a_held_lock_another_thread_and_a_swap) {
    const std::string no_grace = "leave release release leave";
    EXPECT_EQ(fates_of({.has_work = true}), no_grace);
    EXPECT_EQ(fates_of({.is_held = true, .has_work = true, .worker_exits = true}), no_grace);
    EXPECT_EQ(fates_of({.is_held = true, .has_work = true}, /*nodes_can_swap=*/false), no_grace);
}

TEST(FateAtClose, a_delay_postpones_each_release) {
    EXPECT_EQ(fates_of({.is_held = true, .has_delay = true}), "delay delay delay leave");
    EXPECT_EQ(fates_of({.is_held = true, .has_work = true, .has_delay = true}),
              "leave delay grace leave");
}

TEST(FateAtClose, no_close_cuts_a_lock_that_is_meant_to_stay) {
    const std::string stays = "leave leave leave leave";
    EXPECT_EQ(fates_of({.is_detached = true}), stays);
    EXPECT_EQ(fates_of({.is_held = true, .outlasts_process = true}), stays);
    EXPECT_EQ(fates_of({.is_held = true, .has_delay = true, .delay_is_refused = true}), stays);
}

}  // namespace
}  // namespace quorumlock::protocol
