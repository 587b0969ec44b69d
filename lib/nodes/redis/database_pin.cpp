#include "lib/nodes/redis/database_pin.h"

#include <cstddef>

#include "lib/base/check.h"
#include "lib/base/text.h"
#include "lib/resp/writer.h"

namespace quorumlock::nodes {

namespace {

/// This and take_word() parse the next part of a RESP command, and remove it from `bytes`.
std::size_t take_header(std::string_view& bytes) {
    const Cut line = cut(bytes, '\r');
    bytes = line.after.substr(1);
    return parse_number<std::size_t>(line.before.substr(1)).value_or(0);
}

std::string_view take_word(std::string_view& bytes) {
    const std::size_t size = take_header(bytes);
    const std::string_view word = bytes.substr(0, size);
    bytes.remove_prefix(size + 2);
    return word;
}

template <class... Parts>
void append_word(std::string& to, const Parts&... parts) {
    char header[resp::kAroundArgument];
    to.append(header, resp::put_header(header, '$', (std::string_view(parts).size() + ...)));
    (to.append(parts), ...);
    to.append("\r\n");
}

}  // namespace

std::string_view pin_database(std::string_view command, int database, std::string& room) {
    std::string_view rest = command;
    const std::size_t words = take_header(rest);
    const std::string_view name = take_word(rest);
    if (name == "INFO" || name == "PING" || name == "AUTH" || name == "CLIENT") return command;
    if (name == "ASKING" || name == "CLUSTER") return command;
    const bool is_script = name == "EVAL";
    QL_CHECK(is_script || name == "SET" || name == "GET" || name == "PTTL" || name == "DEL");
    const std::string_view script_or_key = take_word(rest);

    char header[resp::kAroundArgument];
    room.assign(header, resp::put_header(header, '*', is_script ? words : words + 3));
    append_word(room, "EVAL");
    append_word(room, kBeforeDatabase, resp::Decimal(database).view(), kAfterDatabase,
                is_script ? script_or_key : kOneCommand);
    if (!is_script) {
        append_word(room, "1");
        append_word(room, script_or_key);
        append_word(room, name);
    }
    return room.append(rest);
}

}  // namespace quorumlock::nodes
