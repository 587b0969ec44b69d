#include "lib/env/system.h"

#include <dlfcn.h>
#include <fcntl.h>
#include <poll.h>
#include <pthread.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>
#ifdef __GLIBC__
#include <link.h>
#endif

#include <atomic>
#include <cerrno>
#include <climits>
#include <cstdlib>
#include <format>
#include <utility>

#include "lib/env/caller_guard.h"
#include "lib/env/os/exit.h"
#include "lib/env/os/os.h"
#include "lib/env/os/plug_in.h"
#include "lib/env/os/posix/descriptors.h"
#include "lib/env/socket.h"
#include "lib/env/stderr_writer.h"

namespace quorumlock::env {

namespace {

constexpr std::size_t kMarkPageBytes = 4096;

/// The mark that all ForkGuards of this process share. A child finds it zeroed, and maps its own.
std::atomic<char*> process_mark{nullptr};

// Not every kernel or emulator wipes pages. This is registered at load time, so it runs before the
// handlers that the program registers later.
[[maybe_unused]] const int mark_handler = pthread_atfork(nullptr, nullptr, []() noexcept {
    char* const mark = process_mark.load();
    if (mark == nullptr) return;
    *mark = 0;
    os::fill_standard_descriptors();  // libuv's handler is about to open a pipe.
});

const char* mark_of_this_process() noexcept {
    char* mark = process_mark.load();
    while (mark == nullptr || *mark == 0) {
        void* const page = mmap(nullptr, kMarkPageBytes, PROT_READ | PROT_WRITE,
                                MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
        if (page == MAP_FAILED) return "never";
        char* const fresh = static_cast<char*>(page);
        *fresh = 1;
        os::wipe_in_children(page, kMarkPageBytes);
        if (process_mark.compare_exchange_strong(mark, fresh)) return fresh;
        munmap(page, kMarkPageBytes);
    }
    return mark;
}

}  // namespace

ForkGuard::ForkGuard() noexcept : mark_(mark_of_this_process()) {}

std::string this_process() {
    char name[65] = "";
    (void)::gethostname(name, sizeof name - 1);
    return std::string(name) + ", pid " + std::to_string(::getpid());
}

FileContent read_small_file(const std::string& path, std::size_t limit) {
    FileContent content;
    // Non-blocking: opening a pipe must not hold up the loop.
    const int fd = os::new_descriptor(
        [&path] { return open(path.c_str(), O_RDONLY | O_CLOEXEC | O_NONBLOCK | O_NOCTTY); });
    struct stat status {};
    int error = fd < 0 || fstat(fd, &status) != 0 ? errno : 0;
    std::size_t size = 0;
    content.bytes.resize(std::min(static_cast<std::size_t>(status.st_size), limit) + 1);
    for (ssize_t got = 1; error == 0 && got != 0 && S_ISREG(status.st_mode);) {
        if (size == content.bytes.size()) content.bytes.resize(limit + 1);  // as in /proc
        got = read(fd, content.bytes.data() + size, content.bytes.size() - size);
        if (got < 0 && errno != EINTR) error = errno;
        if (got > 0) size += static_cast<std::size_t>(got);
    }
    if (fd >= 0) close(fd);
    const auto refused = [&](const std::string& why) {
        return FileContent{false, {}, std::format("cannot read {}: {}", path, why), why};
    };
    if (error != 0) return refused(error_text(error));
    if (!S_ISREG(status.st_mode)) return refused("not a regular file");
    if (size > limit) return refused("larger than " + std::to_string(limit) + " bytes");
    content.bytes.resize(size);
    content.ok = true;
    return content;
}

FileContent read_variable(const std::string& name) {
    const char* const value = std::getenv(name.c_str());
    if (value == nullptr) {
        return {.ok = false, .bytes = {}, .why = "it is not set"};
    }
    return {.ok = true, .bytes = value, .why = {}};
}

std::string file_with_code(const void* address) {
    Dl_info info{};
    if (dladdr(address, &info) == 0 || info.dli_fname == nullptr) return {};
#ifdef __GLIBC__
    // If a program without PIE takes the address of a library's function, then all code gets the
    // address of a stub in that program. The stub's symbol is undefined.
    void* symbol = nullptr;
    if (dladdr1(address, &info, &symbol, RTLD_DL_SYMENT) != 0 && symbol != nullptr &&
        static_cast<const ElfW(Sym)*>(symbol)->st_shndx == SHN_UNDEF) {
        return {};
    }
#endif
    return *info.dli_fname != '\0' ? info.dli_fname : "the program";
}

bool os::write_to_stderr(std::string& line) noexcept {
    // Less than a stall, so that a pipe that nobody reads never leaves the thread behind.
    constexpr int kPatienceMs = kStderrStall / std::chrono::milliseconds(2);
    pollfd err{.fd = STDERR_FILENO, .events = POLLOUT, .revents = 0};
    if (::poll(&err, 1, kPatienceMs) != 1 || err.revents != POLLOUT) return false;
    // A pipe that is ready takes PIPE_BUF bytes without blocking.
    const std::size_t size = std::min<std::size_t>(line.size(), PIPE_BUF);
    line[size - 1] = '\n';
    return ::write(STDERR_FILENO, line.data(), size) >= 0;
}

std::thread start_thread(const char* name, std::function<void()> run) {
    // The C library opens files and sockets on a resolver's thread.
    os::fill_standard_descriptors();
    const SignalsBlocked blocked;  // A new thread inherits the mask.
    std::thread thread([work = std::move(run)] {
        const OwnThreadMark mark;
        plug_in::report_end_of_this_thread();
        work();
    });
    plug_in::count_thread();
    os::name_thread(thread.native_handle(), name);
    return thread;
}

}  // namespace quorumlock::env

int quorumlock_at_exit(void (*function)()) { return std::atexit(function); }
