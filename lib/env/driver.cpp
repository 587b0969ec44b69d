#include "lib/env/driver.h"

#include <utility>

namespace quorumlock::env {

namespace {

thread_local Driver* offered_driver = nullptr;

}  // namespace

void offer_driver(Driver driver) {
    if (offered_driver != nullptr) *offered_driver = std::move(driver);
}

DriverSlot::DriverSlot() noexcept : outer_(std::exchange(offered_driver, &driver_)) {}

DriverSlot::~DriverSlot() { offered_driver = outer_; }

void DriverSlot::drive(const std::function<bool()>& done) {
    while (driver_ && !done()) {
        Driver driver = std::exchange(driver_, nullptr);
        driver(done);
        if (!driver_ && done()) driver_ = std::move(driver);  // The next wait may need it too.
    }
}

}  // namespace quorumlock::env
