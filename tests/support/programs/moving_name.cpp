// Preloaded into a client, makes "endpoint.test" a name that moves: the file MOVING_NAME has its
// present address.
#include <dlfcn.h>
#include <netdb.h>

#include <cstdlib>
#include <cstring>
#include <fstream>
#include <string>

extern "C" __attribute__((visibility("default"))) int getaddrinfo(const char* name,
                                                                  const char* service,
                                                                  const addrinfo* hints,
                                                                  addrinfo** found) {
    static const auto real =
        reinterpret_cast<decltype(&getaddrinfo)>(::dlsym(RTLD_NEXT, "getaddrinfo"));
    std::string address = name != nullptr ? name : "";
    const char* const file = std::getenv("MOVING_NAME");
    if (address == "endpoint.test" && file != nullptr) std::ifstream(file) >> address;
    return real(name != nullptr ? address.c_str() : nullptr, service, hints, found);
}
