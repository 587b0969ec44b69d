#include "lib/env/uv_env.h"

#include <algorithm>
#include <ctime>
#include <utility>

#include "lib/base/check.h"
#include "lib/env/conflicts.h"
#include "lib/env/http_client.h"
#include "lib/env/os/os.h"
#include "lib/env/os/platform.h"
#include "lib/env/socket.h"
#include "lib/env/tls_stream.h"
#include "lib/env/uv_lookup.h"
#include "lib/env/uv_stream.h"

namespace quorumlock::env {

namespace {

/// Tasks that post tasks must not keep the loop from its sockets.
constexpr std::size_t kTasksPerTurn = 1000;

/// libuv aborts if it cannot open the descriptors of its first loop, so check. Returns an errno
/// value.
int need_descriptors() {
    // Not F_DUPFD: ThreadSanitizer misses it, and takes the number for that of an earlier loop.
    std::array<os::Flag, 10> spare;
    for (os::Flag& flag : spare) {
        if (const int error = flag.open(); error != 0) return error;
    }
    return 0;
}

/// Jitter needs no secrecy, so the clock will do if the generator fails.
FastRandom seeded() noexcept {
    std::array<std::uint64_t, 4> seed{};
    if (!fill_random({reinterpret_cast<std::uint8_t*>(seed.data()), sizeof seed})) {
        seed[0] = static_cast<std::uint64_t>(BootClock::now().time_since_epoch().count());
        seed[1] = reinterpret_cast<std::uintptr_t>(&seed);
    }
    return FastRandom(seed);
}

UvEnv& env_of(void* data) { return *static_cast<UvEnv*>(data); }

}  // namespace

Result<std::unique_ptr<UvEnv>> UvEnv::create(uv_loop_s* loop, TurnEvents& events) {
    if (std::string conflict = libuv_conflict(loop); !conflict.empty()) {
        return Error(Errc::invalid_argument, std::move(conflict));
    }
    std::unique_ptr<UvEnv> env(new UvEnv(events));
    if (const int error = env->open(loop); error != 0) {
        return Error(Errc::no_quorum, "cannot open an event loop: " + error_text(error));
    }
    return env;
}

UvEnv::UvEnv(TurnEvents& events)
    : events_(events), read_buffer_(std::make_unique<char[]>(kReadBytes)), fast_(seeded()) {}

UvEnv::~UvEnv() {
    if (own_loop_ != nullptr && handles_ != 0 && !closing_) close_handles({});
    QL_CHECK(handles_ == 0);
    if (own_loop_ != nullptr) QL_CHECK(os::close_loop(*own_loop_) == 0);
}

int UvEnv::open(uv_loop_t* loop) {
    if (loop == nullptr) {
        if (const int error = need_descriptors(); error != 0) return error;
        os::prepare_libuv();
        auto own = std::make_unique<uv_loop_t>();
        if (const int error = os::open_loop(*own); error != 0) return -error;
        own_loop_ = std::move(own);
        loop = own_loop_.get();
    }
    loop_ = loop;
    const auto ring = [](void* data) {
        UvEnv& env = env_of(data);
        env.event();
        env.wakes_at_ = Instant::max();
        env.timers_due_ = true;
    };
    if (const int error = alarm_.open(loop_, ring); error != 0) return error;
    // None of these can fail on a loop that is initialised.
    QL_CHECK(uv_async_init(loop_, &async_, on<&UvEnv::on_wake>) == 0);
    QL_CHECK(uv_prepare_init(loop_, &prepare_) == 0);
    QL_CHECK(uv_check_init(loop_, &check_) == 0);
    QL_CHECK(uv_idle_init(loop_, &idle_) == 0);
    for (uv_handle_t* const handle : own_handles()) {
        handle->data = this;
        opened(handle);
    }
    // Only this handle keeps the loop alive until it is closed, like any libuv handle.
    uv_ref(reinterpret_cast<uv_handle_t*>(&async_));
    uv_prepare_start(&prepare_, on<&UvEnv::before_wait>);
    uv_check_start(&check_, on<&UvEnv::after_wait>);
    return 0;
}

void UvEnv::turn(bool wait) {
    QL_CHECK(own_loop_ != nullptr && !in_turn_ && !closing_);
    in_turn_ = true;
    uv_run(loop_, wait ? UV_RUN_ONCE : UV_RUN_NOWAIT);
    in_turn_ = false;
}

Nanos UvEnv::wall_now() const noexcept {
    timespec now{};
    clock_gettime(CLOCK_REALTIME, &now);
    return std::chrono::seconds(now.tv_sec) + Nanos(now.tv_nsec);
}

/// One system call serves the tokens of a turn. No bytes are kept while the loop waits, so that
/// copies of an idle virtual machine don't make the same tokens.
bool UvEnv::random_bytes(std::span<std::uint8_t> out) noexcept {
    if (out.size() > random_.size()) return fill_random(out);
    if (out.size() > random_left_) {
        random_left_ = fill_random(random_) ? random_.size() : 0;
        if (random_left_ == 0) return false;
    }
    random_left_ -= out.size();
    std::copy_n(random_.data() + random_left_, out.size(), out.data());
    return true;
}

std::unique_ptr<Lookup> UvEnv::look_up(const std::string& host, LookupEvents& events) {
    return std::make_unique<UvLookup>(*this, host, events);
}

std::unique_ptr<Stream> UvEnv::connect(const Endpoint& to, StreamEvents& events) {
    if (to.tls) return std::make_unique<TlsStream>(*this, to, events);
    return std::make_unique<UvStream>(*this, to, events);
}

std::unique_ptr<HttpCall> UvEnv::request(const HttpRequest& request, HttpEvents& events) {
    if (http_ == nullptr) http_ = std::make_unique<HttpClient>(*this);
    return http_->request(request, events);
}

void UvEnv::on_wake() {
    event();
    for (LoopLookup* const lookup : lookups) lookup->look();
}

bool UvEnv::catch_up() {
    new_event();
    events_.before_wait();
    tasks_.run(kTasksPerTurn);
    handshakes.run(2);
    flush();
    random_left_ = 0;
    if (closing_) return false;
    bool stay_awake = !handshakes.empty() || !tasks_.empty();
    const Instant next = timers_.not_before();
    if (next < wakes_at_) {  // Often it is still set to an earlier time that no longer matters.
        if (next <= BootClock::now()) {
            timers_due_ = stay_awake = true;
        } else {
            alarm_.set(next);
            wakes_at_ = next;
        }
    }
    return stay_awake;
}

void UvEnv::before_wait() {
    bool stay_awake = catch_up();
    if (closing_) return;
    if (events_.about_to_wait()) stay_awake = true;
    waiting_ = true;
    watches_changed_ = false;
    if (stay_awake) uv_idle_start(&idle_, [](uv_idle_t*) {});
}

void UvEnv::event() {
    new_event();
    if (!waiting_) return;
    waiting_ = false;
    events_.woke();
}

void UvEnv::after_wait() {
    event();
    if (closing_) return;
    uv_idle_stop(&idle_);
    // After the sockets, because a reply that has arrived counts, even if its time limit passed
    // while this process was not running.
    if (std::exchange(timers_due_, false)) timers_.fire_due(event_now());
}

/// A TLS stream adds the stream below it to the list.
void UvEnv::flush() {
    while (!dirty.empty()) {
        LoopStream* const stream = dirty.back();
        dirty.pop_back();  // first, so that it does not stay in the list if memory runs out
        stream->flush();
    }
}

void UvEnv::arm(Timer& timer, Instant when) {
    if (!closing_) timers_.arm(timer, when);
}

void UvEnv::post(Task& task) noexcept {
    if (!closing_) tasks_.push(task);
}

void UvEnv::opened(uv_handle_t* handle) noexcept {
    uv_unref(handle);
    ++handles_;
}

void UvEnv::gone() {
    if (--handles_ != 0 || !closing_) return;
    if (auto done = std::exchange(done_, nullptr)) done();  // May destroy this.
}

std::array<uv_handle_t*, 5> UvEnv::own_handles() noexcept {
    const auto any = [](auto& handle) { return reinterpret_cast<uv_handle_t*>(&handle); };
    return {alarm_.handle(), any(async_), any(prepare_), any(check_), any(idle_)};
}

void UvEnv::close_handles(std::function<void()> done) {
    QL_CHECK(!closing_ && !in_turn_);
    http_.reset();
    closing_ = true;
    while (!streams.empty()) streams.back()->shut();
    while (!lookups.empty()) lookups.back()->shut();
    for (const auto& question : questions_) question->forget();
    questions_.clear();
    tasks_.clear();
    timers_.clear();
    const uv_close_cb closed = [](uv_handle_t* h) { env_of(h->data).gone(); };
    alarm_.close(closed);
    for (uv_handle_t* const handle : own_handles()) {
        if (handle != alarm_.handle()) uv_close(handle, closed);
    }
    if (own_loop_ == nullptr) {
        done_ = std::move(done);  // The handles close in later turns.
        return;
    }
    while (handles_ != 0) uv_run(loop_, UV_RUN_NOWAIT);
    if (done) done();
}

std::shared_ptr<NameQuestion> UvEnv::ask(const std::string& host) {
    std::erase_if(questions_, [](const auto& question) {
        const std::lock_guard lock(question->mutex);  // Its thread may still be waking this loop.
        return question->answered.load();
    });
    const auto same = std::ranges::find(questions_, host, &NameQuestion::host);
    if (same != questions_.end()) {
        // After a lost packet, the system's resolver waits for 5 s.
        constexpr Nanos kSeemsLost = std::chrono::milliseconds(900);
        const bool has_second = std::ranges::count(questions_, host, &NameQuestion::host) > 1;
        if (has_second || now() - (*same)->asked < kSeemsLost) return *same;
    }
    questions_.reserve(questions_.size() + 1);  // A running query must not be lost.
    return questions_.emplace_back(NameQuestion::ask(host, *this));
}

}  // namespace quorumlock::env
