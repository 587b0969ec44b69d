// The loop of a service in virtual time has no thread, so sync_wait() must run it. But sync_wait()
// does not know which services its task awaits. So such a loop registers a driver here.
#pragma once

#include <functional>

namespace quorumlock::env {

/// Runs a loop until done() returns true, or until nothing is left to do.
using Driver = std::function<void(const std::function<bool()>& done)>;

/// Does nothing unless this thread has a DriverSlot.
void offer_driver(Driver driver);

/// Keeps the last driver that is offered on this thread.
class DriverSlot {
  public:
    DriverSlot() noexcept;
    DriverSlot(const DriverSlot&) = delete;
    DriverSlot& operator=(const DriverSlot&) = delete;
    ~DriverSlot();

    /// Calls the drivers that are offered, until done() or until none has anything left to do.
    void drive(const std::function<bool()>& done);

  private:
    Driver driver_;
    Driver* const outer_;
};

}  // namespace quorumlock::env
