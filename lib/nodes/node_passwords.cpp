// Reads the passwords that a node URI names. node_uri.h declares these functions.
#include <algorithm>
#include <cstddef>
#include <format>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "lib/base/cause_parts.h"
#include "lib/base/encoding.h"
#include "lib/base/line_end.h"
#include "lib/base/wipe.h"
#include "lib/env/secrets.h"
#include "lib/env/system.h"
#include "lib/nodes/node_uri.h"
#include "lib/nodes/uri_forms.h"

namespace quorumlock::nodes {

namespace {

bool take_secret(const NodeUri& uri, env::FileContent read, std::string& secret, Cause& why) {
    std::string text = as_utf8(read.bytes);
    const std::size_t start = std::min(text.find_first_not_of("\r\n"), text.size());
    if (read.ok) secret = text.substr(start, text.find_first_of("\r\n", start) - start);
    wipe(text);
    wipe(read.bytes);
    if (!secret.empty()) return true;
    const std::string what = uri.is_dapr() ? "token" : "password";
    const std::string& reason = read.reason.empty() ? read.why : read.reason;
    const std::string wrong = read.ok ? " is empty" : " cannot be read: " + reason;
    // The variable's name is not shown, because somebody may have written the password there.
    why = !uri.password_file.empty()
              ? advised(CauseClass::rejected,
                        std::format("{}_file {}{}", what, uri.password_file, wrong),
                        "the node URI names it")
              : advised(CauseClass::rejected,
                        std::format("the variable that {}_env names{}", what, wrong),
                        "write its name in the node URI, not its value");
    return false;
}

bool has_secret_elsewhere(const NodeUri& uri) {
    return uri.password.empty() && !(uri.password_file.empty() && uri.password_env.empty());
}

std::string source_of(const NodeUri& uri) {
    return "password\n" + uri.password_file + '\n' + uri.password_env;
}

/// Null unless the password comes from a file or a variable, and has been read.
const std::string* last_read(const NodeUri& uri) {
    const bool is_read = uri.secrets && uri.given->in_use.empty() && has_secret_elsewhere(uri);
    return is_read ? uri.secrets->last(source_of(uri)) : nullptr;
}

NodeUri sentinels_of(const NodeUri& uri) {
    NodeUri sentinels;
    sentinels.password_file = uri.sentinel_password_file;
    sentinels.password_env = uri.sentinel_password_env;
    sentinels.secrets = uri.secrets;
    return sentinels;
}

/// Dapr sets this variable for an application whose sidecar demands a token.
std::string token_from_dapr(const NodeUri& uri, env::Env& env) {
    const std::string name = "DAPR_API_TOKEN";
    const env::FileContent read = env.variable(name);
    std::string token = without_line_end(read.bytes);
    if (!uri.secrets) return token;
    if (!token.empty()) uri.secrets->remember(name, token);
    const std::string* const last =
        token.empty() ? uri.secrets->recall(name, name + " is empty or not set") : nullptr;
    return last != nullptr ? *last : token;
}

}  // namespace

bool read_secret(const NodeUri& uri, env::Env& env, std::string& secret, Cause& why) {
    wipe(secret);
    secret = uri.given->in_use.empty() ? uri.password : uri.given->in_use;
    if (!secret.empty()) return true;
    if (!has_secret_elsewhere(uri)) {
        if (uri.is_dapr()) secret = token_from_dapr(uri, env);
        return true;
    }
    const bool in_file = !uri.password_file.empty();
    Cause unread;
    if (take_secret(uri, in_file ? env.file(uri.password_file) : env.variable(uri.password_env),
                    secret, unread)) {
        if (uri.secrets) uri.secrets->remember(source_of(uri), secret);
        return true;
    }
    // The server decides whether the last password still counts (rule N24).
    const std::string* const last =
        uri.secrets ? uri.secrets->recall(source_of(uri), unread.text) : nullptr;
    if (last != nullptr) {
        secret = *last;
        return true;
    }
    why = std::move(unread);
    return false;
}

void remember_passwords(const NodeUri& uri, env::Env& env) {
    std::string secret;
    Cause unread;  // The first connect reports it.
    const NodeUri sentinels = sentinels_of(uri);
    for (const NodeUri* each : {&uri, &sentinels}) {
        if (!read_secret(*each, env, secret, unread) || last_read(*each) == nullptr) continue;
        // The file may change before a server is reached, so the first password counts as accepted.
        env::AcceptedPasswords& accepted = uri.secrets->accepted();
        if (accepted.of(source_of(*each)).front().empty()) accepted.add(source_of(*each), secret);
    }
    wipe(secret);
}

Fallbacks fallback_passwords(const NodeUri& uri, const std::string& accepted_here) {
    const std::string* const last = last_read(uri);
    if (last == nullptr) return {};
    auto [newest, older] = uri.secrets->accepted().of(source_of(uri));
    const bool are_retired = newest == *last;
    return {{*last, accepted_here, std::move(newest), std::move(older)}, are_retired};
}

bool note_login(const NodeUri& uri, const std::string& server, const std::string& password,
                const std::vector<std::string>& refused) {
    const std::string* const last = last_read(uri);
    if (last == nullptr) return false;
    uri.secrets->accepted().add(source_of(uri), password);
    if (std::ranges::count(refused, *last) == 0) return true;
    const std::string source =
        uri.password_file.empty() ? "variable" : "file " + printable(uri.password_file);
    uri.secrets->warn_once(source_of(uri),
                           server + " refuses the new password in the " + source +
                               ", so the former one is used. A program that starts now cannot log "
                               "in: give all servers the new password, or put the former one back");
    return true;
}

std::optional<Error> check_secrets(const NodeUri& uri) {
    const NodeUri sentinels = sentinels_of(uri);
    for (const NodeUri* each : {&uri, &sentinels}) {
        if (!has_secret_elsewhere(*each)) continue;
        env::FileContent read = each->password_file.empty()
                                    ? env::read_variable(each->password_env)
                                    : env::read_small_file(each->password_file);
        std::string secret;
        if (Cause why; !take_secret(*each, std::move(read), secret, why)) {
            return Error(Errc::invalid_argument, "node URI: the node " + uri.label +
                                                     (each == &uri ? ": " : ", its Sentinels: ") +
                                                     why.text);
        }
        wipe(secret);
    }
    return std::nullopt;
}

std::string remark_about_password(const NodeUri& uri, std::string_view password) {
    if (std::string remark = remark_about_variables(uri.user, password); !remark.empty())
        return remark;
    if (!uri.given->other_form.empty()) return "it was tried with and without its line end";
    if (uri.secrets && uri.given->in_use.empty()) {
        const std::string why(uri.secrets->why_stale(source_of(uri)));
        if (!why.empty()) return "it is the password that was last read, because " + why;
    }
    if (password.find('\0') != password.npos) {
        return "the password has NUL bytes: save its file as UTF-8";
    }
    if (password.find_first_of("\r\n") != password.npos) return "the password has a line break";
    if (trimmed(password) != password) return "the password begins or ends with a space";
    if (unwrapped(password) != password) return "the password has quotes around it";
    if (!is_utf8(password)) return "the password is not UTF-8";
    if (uri.user == "h") return "the user h in Heroku's URLs is a placeholder: remove it";
    if (!uri.given->in_use.empty()) return "it is the password that the program has set";
    return uri.password_file.empty() ? "" : "the whole first line of password_file is the password";
}

}  // namespace quorumlock::nodes
