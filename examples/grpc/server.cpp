// A gRPC server that takes a lock for each order. docs/guides/cpp-server.md explains it.
// usage: grpc_server [ADDRESS [DATABASE]]    Instances must share DATABASE and QUORUMLOCK_NODES.
#include <grpcpp/grpcpp.h>
#include <orders.grpc.pb.h>
#include <quorumlock/lock_service.h>
#include <sqlite3.h>

#include <algorithm>
#include <condition_variable>
#include <csignal>
#include <deque>
#include <iostream>
#include <thread>

using namespace std::chrono_literals;
using grpc::Status, quorumlock::Errc, quorumlock::Lock, quorumlock::Result;
using Clock = std::chrono::system_clock;

/// Threads for work that blocks. Your framework may have such a pool already.
class Pool {
  public:
    Pool() {
        for (auto& thread : threads_) thread = std::jthread([this](std::stop_token s) { run(s); });
    }
    void post(std::function<void()> job) {
        const std::lock_guard guard(mutex_);
        jobs_.push_back(std::move(job));
        posted_.notify_one();
    }

  private:
    void run(std::stop_token stop) {
        std::unique_lock guard(mutex_);
        while (posted_.wait(guard, stop, [this] { return !jobs_.empty(); })) {
            const auto job = std::move(jobs_.front());
            jobs_.pop_front();
            guard.unlock();
            job();
            guard.lock();
        }
    }
    std::mutex mutex_;
    std::condition_variable_any posted_;
    std::deque<std::function<void()>> jobs_;
    std::jthread threads_[4];
};

/// Runs a statement that returns the column `paid`, or no row if the fencing token is stale.
Status run_fenced(sqlite3* db, shop::Receipt* receipt, const char* format, auto... numbers) {
    char sql[256];
    sqlite3_snprintf(sizeof sql, sql, format, static_cast<long long>(numbers)...);
    const auto on_row = [](void* to, int, char** row, char**) {
        static_cast<shop::Receipt*>(to)->set_paid(std::atoll(row[0]));
        return 0;
    };
    receipt->set_paid(-1);
    const int code = sqlite3_exec(db, sql, on_row, receipt, nullptr);
    if (code != SQLITE_OK) return {grpc::INTERNAL, sqlite3_errstr(code)};
    return receipt->paid() < 0 ? Status(grpc::ABORTED, "the lock was lost") : Status::OK;
}

/// Stores the token as it reads, so that a former holder cannot write between the two statements.
Status pay(sqlite3* db, const shop::Payment& payment, std::uint64_t fence, shop::Receipt* receipt) {
    const char* read =
        "INSERT INTO orders VALUES (%lld, 0, %lld) ON CONFLICT DO "
        "UPDATE SET fence = excluded.fence WHERE fence <= excluded.fence RETURNING paid";
    const char* write =
        "UPDATE orders SET paid = %lld WHERE id = %lld AND fence <= %lld RETURNING paid";
    const std::int64_t id = payment.order();
    if (Status status = run_fenced(db, receipt, read, id, fence); !status.ok()) return status;
    std::this_thread::sleep_for(10ms);  // Stands for your own work.
    return run_fenced(db, receipt, write, receipt->paid() + payment.cents(), id, fence);
}

/// The client gets only the error's name, because its message can name your hosts.
Status status_of(const quorumlock::Error& error) {
    const Errc code = error.code();
    if (code == Errc::cancelled) return Status::CANCELLED;
    if (code == Errc::contended) return {grpc::ABORTED, errc_name(code)};
    std::cerr << error << '\n';
    const bool retry = code == Errc::no_quorum || code == Errc::timed_out ||
                       code == Errc::expired || code == Errc::closed;
    return {retry ? grpc::UNAVAILABLE : grpc::INTERNAL, errc_name(code)};
}

/// Lives until you call Finish(), even if the client cancels. So do its request and its reply.
struct Call : grpc::ServerUnaryReactor {
    void OnCancel() override { stop.request_stop(); }
    void OnDone() override { delete this; }
    std::stop_source stop;
};

struct Orders : shop::Orders::CallbackService {
    Orders(quorumlock::LockService& service, sqlite3* database) : locks(service), db(database) {}

    grpc::ServerUnaryReactor* Pay(grpc::CallbackServerContext* context,
                                  const shop::Payment* payment, shop::Receipt* receipt) override {
        auto* call = new Call;
        const auto name = "orders:" + std::to_string(payment->order());
        // The deadline may have passed. Without one, it is time_point::max().
        const auto wait = std::clamp<Clock::duration>(context->deadline() - Clock::now(), 1ms, 20s);
        auto acquire = locks.acquire(name, {.wait = wait}, call->stop.get_token());
        acquire.then([=, this](Result<Lock> acquired) {
            if (!acquired) return call->Finish(status_of(acquired.error()));
            auto lock = std::make_shared<Lock>(std::move(*acquired));
            pool.post([=, this] {
                if (call->stop.stop_requested()) return call->Finish(Status::CANCELLED);
                call->Finish(pay(db, *payment, lock->fence(), receipt));
                lock->release().then([](Result<void> released) {
                    if (!released) std::cerr << released.error() << '\n';
                });
            });
        });
        return call;
    }

    quorumlock::LockService& locks;
    sqlite3* db;
    Pool pool;
};

int main(int argc, char** argv) {
    sigset_t signals;
    sigemptyset(&signals);
    for (const int number : {SIGTERM, SIGINT}) sigaddset(&signals, number);
    pthread_sigmask(SIG_BLOCK, &signals, nullptr);  // Before any thread starts, so all inherit it.

    auto locks = quorumlock::LockService::open();
    if (!locks) return std::cerr << locks.error() << '\n', 1;
    sqlite3* db = nullptr;
    const char* table =
        "CREATE TABLE IF NOT EXISTS orders (id INTEGER PRIMARY KEY, paid, fence CHECK (fence > 0))";
    if (sqlite3_open(argc > 2 ? argv[2] : "orders.db", &db) || sqlite3_busy_timeout(db, 20'000) ||
        sqlite3_exec(db, table, nullptr, nullptr, nullptr))
        return std::cerr << sqlite3_errmsg(db) << '\n', 1;

    Orders orders(*locks, db);
    const char* address = argc > 1 ? argv[1] : "127.0.0.1:50051";
    grpc::ServerBuilder builder;
    builder.AddListeningPort(address, grpc::InsecureServerCredentials());
    const auto server = builder.RegisterService(&orders).BuildAndStart();
    if (!server) return 1;  // gRPC has logged the cause.

    int received = 0;
    sigwait(&signals, &received);
    server->Shutdown();  // Refuses new requests, and waits for the accepted ones.
    const auto stopped = locks->shutdown().get();
    if (!stopped) return std::cerr << stopped.error() << '\n', 1;
}
