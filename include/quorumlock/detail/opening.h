// What LockService needs to open a service.
#pragma once

#include <memory>
#include <string>
#include <string_view>
#include <vector>

namespace quorumlock {
class LockService;
}

namespace quorumlock::detail {

class ServiceState;
LockService make_service(std::shared_ptr<ServiceState> state);
/// "a,b" -> {"a", "b"}; "" -> {}.
std::vector<std::string> split_uris(std::string_view uris);
/// Null, as from getenv(), is like "".
inline std::vector<std::string> split_uris(const char* uris) {
    return split_uris(std::string_view(uris != nullptr ? uris : ""));
}

}  // namespace quorumlock::detail
