// Locks with RedMutex of redis-plus-plus. docs/internals/peers.md explains the settings.
#pragma once

// The library is optional, but linters and editors read this file on every machine.
#if __has_include(<sw/redis++/patterns/redlock.h>)

#include <sw/redis++/patterns/redlock.h>
#include <sw/redis++/redis++.h>

#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "workers.h"

class RedMutexClient {
  public:
    /// By default redis-plus-plus waits for a reply forever, so it gets a limit.
    RedMutexClient(const std::vector<std::string>& uris, int reply_limit_ms) {
        const std::string limit = "?socket_timeout=" + std::to_string(reply_limit_ms) + "ms";
        for (const std::string& uri : uris)
            servers_.push_back(std::make_shared<sw::redis::Redis>(uri + limit));
    }

    /// Calls work() under the lock. Returns false if it was not granted.
    bool lock(Worker& worker, const std::string& name, auto work) const {
        try {
            sw::redis::RedMutex mutex(servers_.begin(), servers_.end(), name,
                                      /*auto_extend_err_callback=*/nullptr,
                                      sw::redis::RedMutexOptions(), watcher_);
            // lock() sleeps for up to 5 ms before its first try, even if the lock is free.
            std::unique_lock held(mutex, std::try_to_lock);
            if (!held) held.lock();
            work();
            return true;
        } catch (const sw::redis::Error& error) {
            worker.errors.emplace_back(error.what());
            return false;
        }
    }

  private:
    std::vector<std::shared_ptr<sw::redis::Redis>> servers_;
    /// Without a shared watcher, each mutex starts a thread for its renewals.
    std::shared_ptr<sw::redis::LockWatcher> watcher_ = std::make_shared<sw::redis::LockWatcher>();
};

#endif
