// The loop of a service in virtual time has no thread, so sync_wait() must run it. But sync_wait()
// does not know which services its task awaits. So such a loop registers a driver here.
#pragma once

#include <functional>

namespace quorumlock::env {

/// Runs a loop until done() returns true, or until nothing is left to do.
using Driver = std::function<void(const std::function<bool()>& done)>;

/// Does nothing unless this thread is in start_and_drive().
void offer_driver(Driver driver);
/// Calls start(), and then the drivers that are offered, until done().
void start_and_drive(const std::function<void()>& start, const std::function<bool()>& done);

}  // namespace quorumlock::env
