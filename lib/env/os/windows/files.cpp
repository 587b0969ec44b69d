// libuv converts paths from UTF-8. The C library would use the system's code page.
#include "lib/env/os/files.h"

#include <uv.h>

#include <wincrypt.h>

#include <algorithm>
#include <format>
#include <memory>
#include <span>
#include <string_view>

#include "lib/base/wipe.h"
#include "lib/env/os/platform.h"
#include "lib/env/socket.h"
#include "lib/env/system.h"

namespace quorumlock::env {

namespace {

struct FileRequest : uv_fs_t {
    FileRequest() : uv_fs_t{} { os::prepare_libuv(); }
    FileRequest(const FileRequest&) = delete;
    FileRequest& operator=(const FileRequest&) = delete;
    ~FileRequest() { uv_fs_req_cleanup(this); }
};

/// Returns the number of bytes, or an error. Sets `regular`, and reads only such a file.
int read_file(const std::string& path, std::string& to, bool& regular) noexcept {
    FileRequest opening, status, closing;
    const uv_file file = uv_fs_open(nullptr, &opening, path.c_str(), UV_FS_O_RDONLY, 0, nullptr);
    if (file < 0) return file;
    regular = uv_guess_handle(file) == UV_FILE;
    int size = regular ? uv_fs_fstat(nullptr, &status, file, nullptr) : 0;
    regular = regular && (status.statbuf.st_mode & S_IFMT) == S_IFREG;
    for (int got = 1; regular && size >= 0 && got > 0 && size < std::ssize(to);) {
        FileRequest reading;
        const uv_buf_t rest =
            uv_buf_init(to.data() + size, static_cast<unsigned>(to.size() - size));
        got = uv_fs_read(nullptr, &reading, file, &rest, 1, -1, nullptr);
        size = got < 0 ? got : size + got;
    }
    uv_fs_close(nullptr, &closing, file, nullptr);
    return size;
}

/// A root may be trusted for some purposes only, such as signing code.
bool may_sign_servers(const CERT_CONTEXT* certificate) {
    DWORD size = 0;
    if (CertGetEnhancedKeyUsage(certificate, 0, nullptr, &size) == FALSE) return false;
    std::vector<CERT_ENHKEY_USAGE> usage(size / sizeof(CERT_ENHKEY_USAGE) + 1);
    SetLastError(0);
    if (CertGetEnhancedKeyUsage(certificate, 0, usage.data(), &size) == FALSE) return false;
    const std::span purposes(usage[0].rgpszUsageIdentifier, usage[0].cUsageIdentifier);
    // An empty list means all purposes or none. Only the last error says which.
    if (purposes.empty()) return GetLastError() == static_cast<DWORD>(CRYPT_E_NOT_FOUND);
    return std::ranges::any_of(purposes, [](std::string_view purpose) {
        // The number is the OID of anyExtendedKeyUsage.
        return purpose == szOID_PKIX_KP_SERVER_AUTH || purpose == "2.5.29.37.0";
    });
}

/// The user's stores include those of the machine and of group policies.
template <class F>
void for_each_certificate(const wchar_t* store_name, F use) {
    const auto close = [](HCERTSTORE opened) { CertCloseStore(opened, 0); };
    const std::unique_ptr<void, decltype(close)> store(
        CertOpenStore(CERT_STORE_PROV_SYSTEM_W, 0, 0,
                      CERT_SYSTEM_STORE_CURRENT_USER | CERT_STORE_READONLY_FLAG, store_name));
    if (store == nullptr) return;
    for (const CERT_CONTEXT* each = nullptr;
         (each = CertEnumCertificatesInStore(store.get(), each)) != nullptr;) {
        use(each, std::string_view(reinterpret_cast<const char*>(each->pbCertEncoded),
                                   each->cbCertEncoded));
    }
}

}  // namespace

FileContent read_small_file(const std::string& path, std::size_t limit) {
    // A buffer of megabytes for each file in a directory of CAs would hold up the loop.
    std::string bytes(std::min(limit, kSmallFileBytes) + 1, '\0');
    bool regular = false;
    int size = read_file(path, bytes, regular);
    if (size == std::ssize(bytes)) {
        wipe(bytes);
        size = read_file(path, bytes.assign(limit + 1, '\0'), regular);
    }
    const auto refused = [&](const std::string& why) {
        return FileContent{false, {}, std::format("cannot read {}: {}", path, why), why};
    };
    if (size < 0) return refused(error_text(-size));
    if (!regular) return refused("not a regular file");
    if (size == std::ssize(bytes))
        return refused("larger than " + std::to_string(limit) + " bytes");
    bytes.resize(size);
    return {true, std::move(bytes), {}};
}

std::optional<os::FileStatus> os::file_status(const std::string& path) {
    FileRequest request;
    if (uv_fs_stat(nullptr, &request, path.c_str(), nullptr) != 0) return std::nullopt;
    const uv_stat_t& s = request.statbuf;
    return FileStatus{(s.st_mode & S_IFMT) == S_IFDIR, std::to_string(s.st_ino) + "," +
                                                           std::to_string(s.st_size) + "," +
                                                           std::to_string(s.st_mtim.tv_sec) + "." +
                                                           std::to_string(s.st_mtim.tv_nsec)};
}

bool os::is_missing(const std::string& path) { return !file_status(path); }

std::optional<std::vector<std::string>> os::names_in_directory(const std::string& path) {
    FileRequest request;
    if (uv_fs_scandir(nullptr, &request, path.c_str(), 0, nullptr) < 0) return std::nullopt;
    std::vector<std::string> names;
    for (uv_dirent_t entry; uv_fs_scandir_next(&request, &entry) == 0;)
        names.emplace_back(entry.name);
    return names;
}

std::optional<std::vector<std::string>> os::certificate_store() {
    std::vector<std::string> roots;
    for_each_certificate(L"Root", [&](const CERT_CONTEXT* root, std::string_view der) {
        if (may_sign_servers(root)) roots.emplace_back(der);
    });
    for_each_certificate(
        L"Disallowed", [&](const CERT_CONTEXT*, std::string_view der) { std::erase(roots, der); });
    return roots;
}

}  // namespace quorumlock::env
