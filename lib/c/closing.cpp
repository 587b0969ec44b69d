// Closes the services of the C interface: one, or all when the process exits.
#include <atomic>
#include <memory>
#include <mutex>
#include <new>
#include <set>
#include <utility>
#include <vector>

#include "lib/c/awaiters.h"
#include "lib/c/service.h"
#include "lib/env/caller_guard.h"
#include "lib/env/per_process.h"
#include "lib/env/stderr_writer.h"
#include "lib/service/handles/service_ref.h"

using namespace quorumlock;
using detail::Closing;

namespace quorumlock::c {

/// Shuts down the queues that the program's threads wait on: results, events and password requests.
class Ending {
  public:
    explicit Ending(const ql_service& service)
        : desk_(service.desk), events_(service.events), passwords_(service.passwords) {}

    void await(ql_ticket& ticket) {
        if (desk_->forked()) return ticket.leave();
        const std::lock_guard guard(mutex_);
        is_awaited_ = true;
        has_ended_ ? ticket.end(Result<void>()) : awaiters_.add(ticket);
    }

    void serve_until_end() noexcept { is_awaited_ = true; }

    /// A program that has not called ql_await_closed() expects the queues to end at the close, even
    /// if its work still runs.
    void on_closed() noexcept {
        if (!is_awaited_) stop_serving();
    }

    void stop_serving() noexcept {
        events_->end();
        passwords_->end();
        desk_->close();
    }

    void on_work_ended() noexcept {
        desk_->forget_abandoned();
        {
            const std::lock_guard guard(mutex_);
            has_ended_ = true;
            awaiters_.end({});
        }
        stop_serving();
    }

  private:
    const std::shared_ptr<Desk> desk_;
    const std::shared_ptr<Events> events_;
    const std::shared_ptr<PasswordQueue> passwords_;
    std::atomic<bool> is_awaited_ = false;
    std::mutex mutex_;  // guards all below
    bool has_ended_ = false;
    Awaiters awaiters_;
};

namespace {

struct OpenServices {
    std::mutex mutex;
    std::set<ql_service*> all;
};

ql_ticket* close_service(ql_service& service, Closing::Kind kind) {
    return new_ticket(service.desk, [&](ql_ticket& ticket) {
        detail::ServiceRef(service.locks)
            .close({kind})
            .then([&ticket, ending = service.ending](Result<void> result) {
                ending->on_closed();
                ticket.end(std::move(result));
            });
    });
}

void close_all_services(Closing::Kind kind) noexcept try {
    const env::CancellationDeferred deferred;
    std::vector<ql_ticket*> closing;
    if (OpenServices* const open = env::PerProcess<OpenServices>::find()) {
        const std::lock_guard guard(open->mutex);
        closing.reserve(open->all.size());
        for (ql_service* const service : open->all)
            closing.push_back(close_service(*service, kind));
    }
    detail::ServiceRef::end_lingering({kind});
    for (ql_ticket* const ticket : closing) {
        if (ticket != nullptr) ql_wait(ticket, /*timeout=*/-1);
        ql_ticket_free(ticket);
    }
    env::await_stderr();           // An interpreter may end the process without the exit handlers.
} catch (const std::bad_alloc&) {  // NOLINT(bugprone-empty-catch): the locks expire.
}

}  // namespace

void on_opened(ql_service& service) {
    service.ending = std::make_shared<Ending>(service);
    detail::ServiceRef(service.locks).when_closed([its = service.ending] { its->on_work_ended(); });
    OpenServices& open = env::PerProcess<OpenServices>::get();
    const std::lock_guard guard(open.mutex);
    open.all.insert(&service);
}

}  // namespace quorumlock::c

void ql_end_standbys(ql_service* service) {
    if (!service->desk->forked()) service->host_stops.request_stop();
}

ql_ticket* ql_await_releases(ql_service* service, int64_t timeout) {
    return c::ticket_for(service->desk, "", [&](auto&) {
        return detail::ServiceRef(service->locks).await_releases(c::ms(timeout));
    });
}

ql_ticket* ql_shutdown(ql_service* service, int64_t timeout) {
    service->ending->serve_until_end();
    return c::ticket_for(service->desk, "", [&](auto&) {
        return timeout == 0 ? service->locks.shutdown() : service->locks.shutdown(c::ms(timeout));
    });
}

ql_ticket* ql_close(ql_service* service) {
    return c::close_service(*service, Closing::Kind::by_user);
}

ql_ticket* ql_close_for_host(ql_service* service) {
    return c::close_service(*service, Closing::Kind::by_host);
}

ql_ticket* ql_close_now(ql_service* service) {
    return c::close_service(*service, Closing::Kind::now);
}

ql_ticket* ql_await_closed(ql_service* service) {
    return c::new_ticket(service->desk, [&](ql_ticket& ticket) { service->ending->await(ticket); });
}

void ql_await_background_releases() { detail::ServiceRef::await_background_releases(); }
void ql_close_all() { c::close_all_services(Closing::Kind::now); }
void ql_close_all_soon() { c::close_all_services(Closing::Kind::before_exit); }

void ql_service_free(ql_service* service) {
    if (service == nullptr) return;
    if (auto* const open = env::PerProcess<c::OpenServices>::find()) {
        const std::lock_guard guard(open->mutex);
        open->all.erase(service);
    }
    (void)service->locks.close().get();
    service->ending->stop_serving();
    if (service->desk->unread_acquires > 0) {
        service->desk->warn(
            "nobody took the result of an acquire: it returns a ticket, and you hold the lock only "
            "after ql_wait() and ql_take_lock()");
    }
    delete service;
}
