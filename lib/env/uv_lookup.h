// A name look-up. The resolver may block for minutes, so each query has a thread of its own, which
// is never joined. libuv's thread pool would be joined when the program ends.
#pragma once

#include <atomic>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "lib/env/uv_env.h"

namespace quorumlock::env {

/// One query to the resolver, shared with the thread that runs it. Look-ups of a name that is
/// already being resolved join its query, or a second one if that seems lost. So a resolver that
/// hangs costs two threads per name.
struct NameQuestion {
    /// Starts the query. Wakes `env` when it is answered, unless forget() came first.
    static std::shared_ptr<NameQuestion> ask(const std::string& host, UvEnv& env);
    void resolve();
    void forget() {
        const std::lock_guard lock(mutex);
        env = nullptr;
    }

    std::string host;
    Instant asked{};
    std::atomic<bool> answered = false;
    std::vector<std::string> addresses;  ///< After the answer: these, or why there are none.
    Cause why;
    std::mutex mutex;  // guards `env`
    UvEnv* env = nullptr;
};

class UvLookup final : public LoopLookup {
  public:
    UvLookup(UvEnv& env, const std::string& host, LookupEvents& events);
    ~UvLookup() override { shut(); }

    void shut() noexcept override;
    void look() override;

  private:
    void run() override;

    UvEnv* env_;
    LookupEvents& events_;
    std::shared_ptr<NameQuestion> question_;
};

}  // namespace quorumlock::env
