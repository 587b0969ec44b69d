// The file in which a client writes what it sees. checker/history.go has the format.
#pragma once

#include <fcntl.h>
#include <unistd.h>

#include <cerrno>
#include <chrono>
#include <cstdlib>
#include <ctime>
#include <sstream>
#include <string>
#include <system_error>

#include <quorumlock/lock.h>

namespace quorumlock::testing {

/// Appends the events of one thread. Unbuffered, because the process may be killed at any time.
class HistoryFile {
  public:
    /// Of the locks whose names begin with "semaphore".
    static constexpr int kSlots = 2;

    HistoryFile(const std::string& path, int thread)
        : file_(::open(path.c_str(), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0644)),
          thread_(thread) {
        if (file_ < 0) throw std::system_error(errno, std::generic_category(), path);
    }
    ~HistoryFile() { ::close(file_); }
    HistoryFile(const HistoryFile&) = delete;
    HistoryFile& operator=(const HistoryFile&) = delete;

    static Nanos now() {
        timespec time{};
        ::clock_gettime(CLOCK_BOOTTIME, &time);
        return std::chrono::seconds(time.tv_sec) + Nanos(time.tv_nsec);
    }

    /// Records a call that has just succeeded.
    void record_call(const char* kind, const std::string& name, const Lock& lock,
                     Nanos began) const {
        append(kind, name, lock, began, now());
    }

    /// Returns whether the lock is held.
    bool record_if_held(const std::string& name, const Lock& lock) const {
        // The clock is read first, so that a pause cannot make a hold look longer than it was.
        const Nanos time = now();
        if (!lock.held()) return false;
        append("held", name, lock, time, time);
        return true;
    }

  private:
    void append(const char* kind, const std::string& name, const Lock& lock, Nanos call,
                Nanos returned) const {
        const bool is_slot = name.starts_with("semaphore");
        std::ostringstream line;
        line << thread_ << ' ' << kind << ' ' << name << ' ' << (is_slot ? lock.slot() : 0) << '/'
             << (is_slot ? kSlots : 1) << ' ' << lock.fence() << ' ' << call.count() << ' '
             << returned.count() << '\n';
        const std::string text = line.str();
        if (::write(file_, text.data(), text.size()) != std::ssize(text)) std::abort();
    }

    const int file_;
    const int thread_;
};

}  // namespace quorumlock::testing
