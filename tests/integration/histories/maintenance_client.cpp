// maintenance_client STEM SEED URI NAME...: an ordinary program with default settings. It takes
// locks until its stdin is closed, and then closes its service. A name's first word is the kind of
// its lock: mutex, shared, semaphore or long.
//
// It writes its grants to STEM.history, and what demands.py judges to STEM.events.
#include <algorithm>
#include <chrono>
#include <cstdio>
#include <fstream>
#include <memory>
#include <mutex>
#include <random>
#include <stop_token>
#include <string>
#include <thread>
#include <vector>

#include <quorumlock/lock_service.h>
#include <quorumlock/observer.h>

#include "tests/integration/histories/history_file.h"

namespace {

using namespace std::chrono_literals;
using namespace quorumlock;
using quorumlock::testing::HistoryFile;
using std::chrono::milliseconds;

/// Each line is `BEGIN END KIND NAME TOKEN TEXT`. demands.py explains the kinds.
class Events {
  public:
    explicit Events(const std::string& path) : file_(path) {}

    void add(Nanos begin, const char* kind, std::string_view name = "-",
             std::string_view token = "-", std::string text = "") {
        std::ranges::replace(text, '\n', ' ');
        const Nanos end = HistoryFile::now();
        const std::scoped_lock guard(mutex_);
        file_ << begin.count() << ' ' << end.count() << ' ' << kind << ' ' << name << ' ' << token
              << ' ' << text << '\n'
              << std::flush;
    }

  private:
    std::mutex mutex_;
    std::ofstream file_;
};

/// Reports the requests that may still set a key, because they had no reply.
class Unanswered final : public Observer {
  public:
    explicit Unanswered(Events& events) : events_(events) {}

    void on_node_answer(const NodeAnswerEvent& answer) override {
        const bool sets_a_key = answer.step == NodeStep::acquire ||
                                answer.step == NodeStep::repair || answer.step == NodeStep::swap;
        if (!sets_a_key || answer.vote != NodeVote::unknown) return;
        events_.add(HistoryFile::now(), "unanswered", "-", "-", answer.cause);
    }

  private:
    Events& events_;
};

std::string text_of(const Error& error) { return std::string(format_as(error)); }

class Worker {
  public:
    Worker(LockService& service, Events& events, const std::string& stem, int thread, unsigned seed,
           std::vector<std::string> names)
        : service_(service),
          events_(events),
          history_(stem + ".history", thread),
          names_(std::move(names)),
          random_(seed + static_cast<unsigned>(thread)) {}

    void run(const std::stop_token& stop) {
        stop_ = stop;
        while (!stop_.stop_requested()) {
            take_one(names_[random_() % names_.size()]);
            std::this_thread::sleep_for(up_to(100ms));
        }
    }

  private:
    bool one_in(unsigned n) { return random_() % n == 0; }
    milliseconds up_to(milliseconds max) {
        return milliseconds(std::uniform_int_distribution<long>(0, max.count())(random_));
    }

    /// Ends the hold in each way that a program has: a block, a release, a destructor, a close.
    void take_one(const std::string& name) {
        const AcquireOptions options{.wait = one_in(3) ? 0ms : up_to(2s),
                                     .renew = true,
                                     .shared = name.starts_with("shared") && one_in(2)};
        const bool is_slot = name.starts_with("semaphore");
        dropped_ = false;
        const Nanos call = HistoryFile::now();
        if (!is_slot && one_in(3)) {
            const auto block = [&](Lock& lock) { use(name, options, lock, call); };
            return check(name, call, service_.with_lock(name, options, block, stop_));
        }
        auto lock = is_slot ? service_.acquire_slot(name, HistoryFile::kSlots, options, stop_).get()
                            : service_.acquire(name, options, stop_).get();
        if (!lock) return check(name, call, lock.error());
        use(name, options, *lock, call);
        if (stop_.stop_requested()) {
            left_to_the_close_ = std::move(*lock);
        } else if (one_in(2)) {
            check(name, call, lock->release().get());
        }
    }

    void use(const std::string& name, const AcquireOptions& options, Lock& lock, Nanos call) {
        history_.record_call(options.shared ? "read" : "write", name, lock, call);
        events_.add(call, "grant", name, lock.token());
        work(name, lock);
        if (!name.starts_with("shared") || options.shared || one_in(2)) return;
        const Nanos began = HistoryFile::now();
        const auto downgraded = lock.downgrade().get();
        if (!downgraded && downgraded.error().code() == Errc::lost) {
            dropped_ = true;
            return events_.add(began, "dropped", name, token_, text_of(downgraded.error()));
        }
        if (downgraded) history_.record_call("downgrade", name, lock, began);
        check(name, began, downgraded);
        work(name, lock);
    }

    /// A long lock can outlast its TTL and a quarantine, so it depends on its renewals.
    void work(const std::string& name, Lock& lock) {
        const bool is_long = name.starts_with("long");
        token_ = lock.token();
        const Nanos began = HistoryFile::now();
        const Nanos end = began + up_to(is_long ? (one_in(4) ? 120s : 45s) : one_in(6) ? 1s : 50ms);
        for (;;) {
            if (one_in(16)) check(name, began, lock.extend(AcquireOptions{}.ttl).get());
            if (!history_.record_if_held(name, lock)) {
                events_.add(began, "lost", name, lock.token(), "held() is false");
                break;
            }
            if (HistoryFile::now() >= end || stop_.stop_requested()) break;
            std::this_thread::sleep_for(is_long ? 200ms : 20ms);
        }
        events_.add(began, "hold", name, lock.token());
    }

    void check(const std::string& name, Nanos call, const Result<void>& result) {
        if (result) return;
        const Errc code = result.error().code();
        const bool is_lost = code == Errc::lost || code == Errc::not_held;
        if (is_lost && dropped_) return;
        if (code == Errc::contended || code == Errc::cancelled || code == Errc::timed_out) {
            return events_.add(call, "withdrew", name, "-", errc_name(code));
        }
        const bool may_pass = code == Errc::no_quorum || code == Errc::expired;
        const char* failure = may_pass ? "unavailable" : "refused";
        if (may_pass && std::ranges::contains(result.error().nodes(), CauseClass::quarantined,
                                              &NodeReport::kind))
            failure = "quarantined";
        events_.add(call, is_lost ? "lost" : failure, name, is_lost ? token_ : "-",
                    text_of(result.error()));
    }

    LockService& service_;
    Events& events_;
    const HistoryFile history_;
    const std::vector<std::string> names_;
    std::mt19937 random_;
    std::stop_token stop_;
    std::string token_ = "-";  ///< Of the last lock that it has worked under.
    bool dropped_ = false;     ///< A downgrade has reported the loss of the present lock.
    Lock left_to_the_close_;
};

/// Reports each time for which the machine has not run this process.
void watch_for_pauses(const std::stop_token& stop, Events& events) {
    for (Nanos last = HistoryFile::now(); !stop.stop_requested();) {
        std::this_thread::sleep_for(50ms);
        const Nanos now = HistoryFile::now();
        if (now - last > 350ms) events.add(last, "pause");
        last = now;
    }
}

}  // namespace

int main(int argc, char** argv) {
    if (argc < 5) {
        return std::fputs("usage: maintenance_client STEM SEED URI NAME...\n", stderr), 64;
    }
    const std::string stem = argv[1];
    const auto seed = static_cast<unsigned>(std::stoul(argv[2]));
    std::vector<std::string> brief, lasting;
    for (const std::string name : std::vector<const char*>(argv + 4, argv + argc)) {
        (name.starts_with("long") ? lasting : brief).push_back(name);
    }
    Events events(stem + ".events");
    const std::jthread watch([&](const std::stop_token& stop) { watch_for_pauses(stop, events); });
    ServiceOptions options;
    options.observer = std::make_shared<Unanswered>(events);
    auto service = LockService::open(argv[3], options);
    if (!service) return std::fprintf(stderr, "%s\n", service.error().to_string().c_str()), 1;

    Worker workers[] = {{*service, events, stem, /*thread=*/0, seed, brief},
                        {*service, events, stem, /*thread=*/1, seed, brief},
                        {*service, events, stem, /*thread=*/2, seed, lasting}};
    std::stop_source stop;
    std::vector<std::jthread> threads;
    for (Worker& worker : workers) threads.emplace_back([&] { worker.run(stop.get_token()); });
    while (std::getchar() != EOF) {
    }
    stop.request_stop();
    threads.clear();

    const Nanos began = HistoryFile::now();
    const auto closed = service->close().get();
    events.add(began, closed ? "closed" : "unclosed", "-", "-",
               closed ? "" : text_of(closed.error()));
}
