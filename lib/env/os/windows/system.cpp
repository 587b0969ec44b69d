// system.h, caller_guard.h and exit.h for Windows, which has no signals and no fork().
#include "lib/env/system.h"

#include <uv.h>

#include <cstdlib>
#include <utility>

#include "lib/env/caller_guard.h"
#include "lib/env/os/exit.h"
#include "lib/env/os/platform.h"
#include "lib/env/os/windows/find_function.h"
#include "lib/env/stderr_writer.h"

namespace quorumlock::env {

namespace {

/// FreeLibrary() must not unmap code that a thread of ours still runs. Nor may it destroy a static
/// service: that waits for threads, which cannot end while a DLL is being unloaded.
void keep_this_module_loaded() noexcept {
    HMODULE module = nullptr;
    GetModuleHandleExW(GET_MODULE_HANDLE_EX_FLAG_FROM_ADDRESS | GET_MODULE_HANDLE_EX_FLAG_PIN,
                       reinterpret_cast<LPCWSTR>(&keep_this_module_loaded), &module);
}

void name_this_thread(const char* name) noexcept {
    wchar_t wide[16] = L"";
    MultiByteToWideChar(CP_UTF8, 0, name, -1, wide, std::size(wide));
    using Describe = HRESULT WINAPI(HANDLE, PCWSTR);
    if (auto* const describe = os::find_function<Describe>(L"kernel32.dll", "SetThreadDescription"))
        describe(GetCurrentThread(), wide);
}

/// MinGW has no debug C library, so libuv sets no report hook. Its console handler passes every
/// event on, but needs its code for as long as the process lives.
bool initialise_libuv() noexcept {
    keep_this_module_loaded();
    const UINT error_mode = GetErrorMode();
    const auto invalid_parameter_handler = _get_invalid_parameter_handler();
    (void)uv_hrtime();  // The cheapest call that initialises it.
    SetErrorMode(error_mode);
    _set_invalid_parameter_handler(invalid_parameter_handler);
    return true;
}

}  // namespace

void os::prepare_libuv() noexcept { [[maybe_unused]] static const bool done = initialise_libuv(); }

ForkGuard::ForkGuard() noexcept : mark_("never") {}

SignalsBlocked::~SignalsBlocked() = default;
CancellationDeferred::CancellationDeferred() noexcept = default;
CancellationDeferred::~CancellationDeferred() = default;
CallerGuard::CallerGuard() noexcept = default;
CallerGuard::~CallerGuard() = default;
bool CallerGuard::has_room() noexcept { return false; }  // No loop is lent here.
bool CallerGuard::diverts_signals() noexcept { return false; }
void CallerGuard::trust_handlers() noexcept {}

std::string this_process() {
    os::prepare_libuv();
    char name[UV_MAXHOSTNAMESIZE] = "";
    std::size_t size = sizeof name;
    (void)uv_os_gethostname(name, &size);
    return std::string(name) + ", pid " + std::to_string(uv_os_getpid());
}

/// Unlike getenv(), this gives UTF-8, and sees what .NET or another C library has set.
FileContent read_variable(const std::string& name) {
    std::string value;
    std::size_t size = 256;
    int result = UV_ENOBUFS;
    while (result == UV_ENOBUFS) {
        value.resize(size);
        result = uv_os_getenv(name.c_str(), value.data(), &size);
    }
    if (result != 0) return {.ok = false, .bytes = {}, .why = "it is not set"};
    value.resize(size);
    return {.ok = true, .bytes = std::move(value), .why = {}};
}

/// Unknown on Windows: the address of an imported function is that of a stub in the importer.
std::string file_with_code(const void*) { return {}; }

bool os::write_to_stderr(std::string& line) noexcept {
    DWORD size = 0;
    return WriteFile(GetStdHandle(STD_ERROR_HANDLE), line.data(), static_cast<DWORD>(line.size()),
                     &size, nullptr) != FALSE;
}

std::thread start_thread(const char* name, std::function<void()> run) {
    keep_this_module_loaded();
    return std::thread([own_name = std::string(name), work = std::move(run)] {
        name_this_thread(own_name.c_str());
        work();
    });
}

}  // namespace quorumlock::env

/// In a DLL, atexit() adds to a list that runs after Windows has killed the threads. The list of
/// the program's C library runs before that.
int quorumlock_at_exit(void (*function)()) {
    using namespace quorumlock::env;
    keep_this_module_loaded();
    auto* const add = os::find_function<int(void (*)())>(L"ucrtbase.dll", "_crt_atexit");
    return add != nullptr ? add(function) : std::atexit(function);
}
