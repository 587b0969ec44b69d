#include "lib/base/encoding.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>

#include "lib/base/text.h"
#include "lib/base/wipe.h"

namespace quorumlock {
namespace {

struct WideEncoding {
    std::string_view mark;  ///< As long as one code unit.
    bool big_endian;
};
/// The mark of UTF-32LE begins with that of UTF-16LE, so it comes first.
constexpr WideEncoding kWideEncodings[] = {{{"\xFF\xFE\0\0", 4}, false},
                                           {{"\0\0\xFE\xFF", 4}, true},
                                           {"\xFF\xFE", false},
                                           {"\xFE\xFF", true}};

void append_code_point(std::string& to, std::uint32_t point) {
    if (point > 0x10FFFF || (point >= 0xD800 && point <= 0xDFFF)) point = 0xFFFD;
    const unsigned more = point < 0x80 ? 0 : point < 0x800 ? 1 : point < 0x10000 ? 2 : 3;
    constexpr std::uint32_t kFirstByte[] = {0x00, 0xC0, 0xE0, 0xF0};
    to += static_cast<char>(kFirstByte[more] | point >> (6 * more));
    for (unsigned i = more; i-- > 0;) to += static_cast<char>(0x80U | (point >> (6 * i) & 0x3FU));
}

std::string from_wide(std::string_view bytes, const WideEncoding& encoding) {
    const std::size_t width = encoding.mark.size();
    const auto unit = [&](std::size_t at) {
        if (at + width > bytes.size()) return std::uint32_t{0xFFFD};
        std::uint32_t value = 0;
        for (std::size_t i = 0; i < width; ++i) {
            const char byte = bytes[at + (encoding.big_endian ? i : width - 1 - i)];
            value = value << 8U | static_cast<unsigned char>(byte);
        }
        return value;
    };
    std::string text;
    for (std::size_t at = width; at < bytes.size(); at += width) {
        std::uint32_t point = unit(at);
        // A UTF-16 surrogate pair encodes one character in two units.
        if (point >> 10U == 0xD800U >> 10U && unit(at + width) >> 10U == 0xDC00U >> 10U) {
            at += width;
            point = 0x10000 + ((point & 0x3FFU) << 10U | (unit(at) & 0x3FFU));
        }
        append_code_point(text, point);
    }
    return text;
}

}  // namespace

std::string as_utf8(std::string_view bytes) {
    for (const WideEncoding& encoding : kWideEncodings) {
        if (bytes.starts_with(encoding.mark)) return from_wide(bytes, encoding);
    }
    if (bytes.starts_with(kByteOrderMark)) bytes.remove_prefix(kByteOrderMark.size());
    return std::string(bytes);
}

std::string plain_pem(std::string_view bytes) {
    constexpr std::string_view kBegin = "-----BEGIN ";
    std::string text = as_utf8(bytes);
    std::string pem;
    pem.reserve(text.size() + 1);
    for (std::string_view rest = text; !rest.empty();) {
        std::string_view line = rest.substr(0, rest.find_first_of("\r\n"));
        // In joined files, the next block may begin on the same line.
        const bool closes = trimmed(line).starts_with("-----END ");
        if (closes) line = line.substr(0, line.find(kBegin));
        rest.remove_prefix(std::max<std::size_t>(line.size(), 1));
        if (line.starts_with(kByteOrderMark)) line.remove_prefix(kByteOrderMark.size());
        if (line.ends_with(kByteOrderMark)) line.remove_suffix(kByteOrderMark.size());
        line = trimmed(line);
        if (line.empty()) continue;
        // An empty line must follow the last header of an encrypted key.
        pem.append(line).append(line.starts_with("DEK-Info:") ? "\n\n" : "\n");
    }
    wipe(text);
    return pem;
}

std::string certificates_in_variable(std::string_view text) {
    constexpr std::string_view kBegin = "-----BEGIN CERTIFICATE-----";
    constexpr std::size_t kLine = 64;
    std::string pem;
    for (auto at = text.find(kBegin); at != text.npos; at = text.find(kBegin, at)) {
        pem += kBegin;
        std::size_t count = 0;
        for (at += kBegin.size(); at < text.size() && text[at] != '-'; ++at) {
            if (text[at] <= ' ' || text[at] == '\\' || text[at - 1] == '\\') continue;
            if (count++ % kLine == 0) pem += '\n';
            pem += text[at];
        }
        pem += "\n-----END CERTIFICATE-----\n";
    }
    return pem;
}

}  // namespace quorumlock
