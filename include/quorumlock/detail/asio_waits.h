// How asio.h carries a result from the service's callback thread to an Asio executor.
#pragma once

#include <quorumlock/detail/standard.h>

#if !defined(QUORUMLOCK_BOOST_ASIO) && !defined(QUORUMLOCK_STANDALONE_ASIO)
#if defined(BOOST_ASIO_DETAIL_CONFIG_HPP)
#define QUORUMLOCK_BOOST_ASIO
#elif defined(ASIO_DETAIL_CONFIG_HPP) || defined(ASIO_STANDALONE) || !__has_include(<boost/asio.hpp>)
#define QUORUMLOCK_STANDALONE_ASIO
#endif
#endif

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <stop_token>
#include <type_traits>
#include <utility>

#include <quorumlock/lock.h>

// A program may use both kinds of Asio, in different files. So each gets its own namespace.
#ifdef QUORUMLOCK_STANDALONE_ASIO
#include <asio.hpp>
#define QUORUMLOCK_ASIO ::asio
#define QUORUMLOCK_ASIO_KIND standalone_asio
#define QUORUMLOCK_ASIO_CANCELS (ASIO_VERSION >= 101900)
#else
#include <boost/asio.hpp>
#define QUORUMLOCK_ASIO ::boost::asio
#define QUORUMLOCK_ASIO_KIND boost_asio
#define QUORUMLOCK_ASIO_CANCELS (BOOST_ASIO_VERSION >= 101900)
#endif

namespace quorumlock::detail {
inline namespace QUORUMLOCK_ASIO_KIND {

namespace net = QUORUMLOCK_ASIO;

/// A completion handler that waits for its result.
struct AsioWait {
    virtual ~AsioWait() = default;
    std::stop_source stop;  ///< Cancels the operation.
    /// For async_lost(). Shared, because the wait may end before the callback's constructor does.
    using Watch = std::optional<std::stop_callback<std::function<void()>>>;
    std::shared_ptr<Watch> watch = std::make_shared<Watch>();
};

template <class T>
struct AsioWaitFor : AsioWait {
    virtual void post(std::unique_ptr<AsioWait> self, Result<T> result) = 0;
};

/// The waits of one execution context. Callbacks keep this alive, so it may outlive the context.
struct AsioWaits {
    std::mutex mutex;  // guards all below
    std::map<std::uint64_t, std::unique_ptr<AsioWait>> by_number;
    std::uint64_t last_number = 0;
};

/// Ends the waits when their context is destroyed, so that nothing is posted to it afterwards.
class AsioService final : public net::execution_context::service {
  public:
    using key_type = AsioService;
    static inline net::execution_context::id id;
    explicit AsioService(net::execution_context& owner) : service(owner) {}

    const std::shared_ptr<AsioWaits> waits = std::make_shared<AsioWaits>();

  private:
    void shutdown() override {
        decltype(waits->by_number) ended;
        {
            const std::lock_guard guard(waits->mutex);
            ended.swap(waits->by_number);
        }
        for (const auto& entry : ended) entry.second->stop.request_stop();
    }
};

/// Ends one wait. Any thread. Only the first call counts: later results are destroyed, which
/// releases a lock.
template <class T>
struct AsioReply {
    std::shared_ptr<AsioWaits> waits;
    std::uint64_t number = 0;
    std::stop_token stop;
    std::weak_ptr<AsioWait::Watch> watch;

    void operator()(Result<T> result) const {
        (void)result.has_value();  // Only the handler has to look at it.
        const std::lock_guard guard(waits->mutex);
        auto found = waits->by_number.extract(number);
        if (!found) return;
        auto& wait = static_cast<AsioWaitFor<T>&>(*found.mapped());
        wait.post(std::move(found.mapped()), std::move(result));
    }
};

template <class T, class Handler>
class AsioHandler final : public AsioWaitFor<T> {
  public:
    AsioHandler(const net::any_io_executor& executor, Handler handler)
        : io_(executor),
          own_(net::get_associated_executor(handler, executor)),
          handler_(std::move(handler)) {}

    void post(std::unique_ptr<AsioWait> self, Result<T> result) override {
        // Copies, because the handler may run and destroy this object before post() returns.
        const net::any_io_executor io = io_.get_executor();
        const auto own = own_.get_executor();
        net::post(io, net::bind_executor(own, [this, self = std::move(self),
                                               result = std::move(result)]() mutable {
#if QUORUMLOCK_ASIO_CANCELS
                      net::get_associated_cancellation_slot(handler_).clear();
#endif
                      if constexpr (HoldsLock<T>) {
                          // As every get(), this says `expired` if the executor was too busy for
                          // the lock.
                          result = Operation<T>::ready(std::move(result)).get();
                      }
                      expect_a_look(result, /*also_at_success=*/true);
                      std::move(handler_)(std::move(result));
                  }));
    }

  private:
    // They keep run() from returning.
    net::executor_work_guard<net::any_io_executor> io_;
    net::executor_work_guard<net::associated_executor_t<Handler, net::any_io_executor>> own_;
    Handler handler_;
};

/// Asio's initiation. It calls start(AsioReply<T>).
template <class T>
struct AsioStart {
    using executor_type = net::any_io_executor;
    executor_type executor;
    bool leaves_no_trace;  ///< if it is cancelled

    executor_type get_executor() const noexcept { return executor; }

    template <class Handler, class Start>
    void operator()(Handler&& handler, Start start) const {
#if QUORUMLOCK_ASIO_CANCELS
        auto slot = net::get_associated_cancellation_slot(handler);
#endif
        auto wait = std::make_unique<AsioHandler<T, std::decay_t<Handler>>>(
            executor, std::forward<Handler>(handler));
        net::execution_context& context = net::query(executor, net::execution::context);
        std::stop_source stop = wait->stop;
        AsioReply<T> reply{net::use_service<AsioService>(context).waits, 0, stop.get_token(),
                           wait->watch};
        {
            const std::lock_guard guard(reply.waits->mutex);
            reply.number = ++reply.waits->last_number;
            reply.waits->by_number.emplace(reply.number, std::move(wait));
        }
#if QUORUMLOCK_ASIO_CANCELS
        if (slot.is_connected()) {
            using Type = net::cancellation_type;
            const Type known =
                Type::terminal | Type::partial | (leaves_no_trace ? Type::total : Type::none);
            slot.assign([reply, stop, known](Type type) {
                if ((type & known) == Type::none) return;
                // Copies, because the handler may run on another thread and destroy this function.
                const AsioReply<T> its_reply = reply;
                std::stop_source its_stop = stop;
                its_reply(Error(Errc::cancelled, "the operation was cancelled"));
                its_stop.request_stop();
            });
        }
#endif
        std::move(start)(std::move(reply));
    }
};

}  // namespace QUORUMLOCK_ASIO_KIND
}  // namespace quorumlock::detail
