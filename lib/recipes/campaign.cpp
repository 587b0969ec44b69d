#include "lib/recipes/campaign.h"

#include <chrono>
#include <memory>
#include <string>
#include <utility>

#include "lib/base/refusal.h"
#include "lib/recipes/cancellation.h"
#include "lib/service/errors.h"

namespace quorumlock::detail {

namespace {

class Campaign : public std::enable_shared_from_this<Campaign> {
  public:
    Campaign(const ServiceRef& service, std::string_view name, AcquireOptions options,
             const std::stop_token& stop, OnRefusal on_refusal)
        : service_(service),
          name_(name),
          options_(options),
          on_refusal_(on_refusal),
          cancellation_(stop),
          answer_(service.open<Lock>()) {}

    Operation<Lock> start(Nanos pause) {
        Operation<Lock> term = cancellation_.tie(answer_.handle());
        ask(on_refusal_ == OnRefusal::fail_at_once ? Nanos{0} : limits::kMaxWait, pause);
        return term;
    }

  private:
    void ask(Nanos wait, Nanos pause = {}) {
        options_.wait = wait;
        asked_ = service_.now();
        service_
            .acquire(name_, options_, cancellation_.token(),
                     {.purpose = Purpose::election,
                      .pause = std::chrono::ceil<std::chrono::seconds>(pause)})
            .then([self = shared_from_this()](Result<Lock> lock) {
                if (!lock && !self->is_final(lock.error())) return self->ask(limits::kMaxWait);
                self->answer_.complete(std::move(lock));
            });
    }

    /// A wait that has used its time is repeated. An error that ended it early would also end the
    /// next one, so that error is final.
    bool is_final(const Error& error) const {
        if (refuses_client(error)) return on_refusal_ != OnRefusal::wait;
        return error.code() != Errc::expired && service_.now() - asked_ < options_.wait / 2;
    }

    const ServiceRef service_;
    const std::string name_;
    AcquireOptions options_;
    const OnRefusal on_refusal_;
    Cancellation cancellation_;
    OpenOperation<Lock> answer_;
    Instant asked_{};
};

}  // namespace

Operation<Lock> campaign(const ServiceRef& service, std::string_view name, AcquireOptions options,
                         const std::stop_token& stop, OnRefusal on_refusal, Nanos pause) {
    if (!service) return Operation<Lock>::ready(closed_error());
    if (service.forked() || service.check_acquire(options))
        return service.acquire(name, options, stop);  // It returns the error.
    return std::make_shared<Campaign>(service, name, options, stop, on_refusal)->start(pause);
}

}  // namespace quorumlock::detail
