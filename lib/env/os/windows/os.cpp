// os.h and platform.h for Windows.
#include "lib/env/os/os.h"

#include <windows.h>

#include <bcrypt.h>

#include <algorithm>
#include <cerrno>
#include <chrono>

#include <quorumlock/time.h>

#include "lib/env/os/platform.h"
#include "lib/env/os/windows/find_function.h"

/// Microsoft documents that this counter includes standby and hibernation.
quorumlock::Instant quorumlock::BootClock::now() noexcept {
    LARGE_INTEGER ticks, per_second;
    QueryPerformanceCounter(&ticks);
    QueryPerformanceFrequency(&per_second);
    return Instant(
        std::chrono::seconds(ticks.QuadPart / per_second.QuadPart) +
        Nanos(ticks.QuadPart % per_second.QuadPart * std::nano::den / per_second.QuadPart));
}

namespace quorumlock::env::os {

/// The function is looked up at run time, because linking ntdll could replace functions of the C
/// library with ntdll's own.
bool threads_are_gone() noexcept {
    static const auto in_shutdown =
        find_function<BOOLEAN NTAPI()>(L"ntdll.dll", "RtlDllShutdownInProgress");
    return in_shutdown != nullptr && in_shutdown() != FALSE;
}

void sleep_while(const std::atomic<std::uint32_t>& word, std::uint32_t value,
                 const timespec* limit) noexcept {
    std::int64_t ms = INFINITE;
    if (limit != nullptr)
        ms = std::min<std::int64_t>(limit->tv_sec * 1000 + limit->tv_nsec / 1'000'000 + 1, ms - 1);
    WaitOnAddress(const_cast<std::atomic<std::uint32_t>*>(&word), &value, sizeof value,
                  static_cast<DWORD>(ms));
}

void wake(const void* word) noexcept { WakeByAddressAll(const_cast<void*>(word)); }

Flag::~Flag() {
    if (fd_ >= 0) CloseHandle(LongToHandle(fd_));
}

int Flag::open() noexcept {
    const HANDLE event =
        CreateEventW(nullptr, /*bManualReset=*/TRUE, /*bInitialState=*/FALSE, nullptr);
    if (event == nullptr) return errno = EMFILE;
    fd_ = write_fd_ = HandleToLong(event);
    return 0;
}

void Flag::raise() const noexcept { SetEvent(LongToHandle(fd_)); }

void Flag::lower() const noexcept { ResetEvent(LongToHandle(fd_)); }

ssize_t read_random(void* to, std::size_t size) noexcept {
    const auto part = static_cast<ULONG>(std::min<std::size_t>(size, MAXLONG));
    if (BCryptGenRandom(nullptr, static_cast<PUCHAR>(to), part, BCRYPT_USE_SYSTEM_PREFERRED_RNG) ==
        0)
        return part;
    errno = EIO;
    return -1;
}

}  // namespace quorumlock::env::os
