#include "lib/resp/writer.h"

namespace quorumlock::resp {

void append_command(std::string& out, std::initializer_list<std::string_view> args,
                    std::initializer_list<std::string_view> more) {
    const std::size_t before = out.size();
    std::size_t room = kAroundArgument;
    for (const auto& list : {args, more}) {
        for (const std::string_view arg : list) room += arg.size() + kAroundArgument;
    }
    out.resize(before + room);
    char* to = put_header(out.data() + before, '*', args.size() + more.size());
    for (const auto& list : {args, more}) {
        for (const std::string_view arg : list) to = put_argument(to, arg);
    }
    out.resize(static_cast<std::size_t>(to - out.data()));
}

Decimal::Decimal(std::int64_t value) noexcept
    : size_(static_cast<unsigned char>(std::to_chars(text_, std::end(text_), value).ptr - text_)) {}

}  // namespace quorumlock::resp
