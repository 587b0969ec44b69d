#include "lib/service/loop/servers/password_changes.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "lib/base/error_parts.h"

namespace quorumlock::detail {

namespace {

constexpr std::size_t kMaxPasswords = 4;
constexpr Nanos kPauseAfterAllPasswords = std::chrono::seconds(5);

}  // namespace

void PasswordChanges::start(OperationState& operation) {
    if (auto error = check(*operation.login)) return operations_.fail(operation, *std::move(error));
    queue_.push_back(&operation);
    if (queue_.size() == 1) send();
}

void PasswordChanges::offer(std::size_t node, const std::string& password) {
    Login& login = logins_[node];
    if (password == login.passwords[login.in_use]) return;
    const std::string former = login.passwords.back();
    login.passwords = {password};
    if (!former.empty() && former != password) login.passwords.push_back(former);
    login.awaited = false;
    login.provided = true;
    use(node, 0);
}

void PasswordChanges::close() {
    queue_.clear();
    context_.env().disarm(timer_);
}

std::vector<std::size_t> PasswordChanges::nodes_of(const NewPassword& login) const {
    std::vector<std::size_t> chosen;
    for (std::size_t i = 0; i < context_.nodes().size(); ++i) {
        if (login.node.empty() || context_.labels()[i] == login.node) chosen.push_back(i);
    }
    return chosen;
}

/// No message quotes the node, because the caller may have swapped the arguments.
std::optional<Error> PasswordChanges::check(const NewPassword& login) const {
    if (auto error = check_password(login.password)) return error;
    if (!nodes_of(login).empty()) return std::nullopt;
    std::string names;
    for (const std::string& label : context_.labels()) names += (names.empty() ? "" : ", ") + label;
    return wrong_argument("node", "no node has this name; the nodes are " + names);
}

void PasswordChanges::send() {
    // Rule N8: a connection that was dropped silently is noticed, probed and replaced in this time.
    const Nanos step = context_.settings().options.connect_timeout;
    deadline_ =
        context_.env().event_now() + std::max<Nanos>(step, std::chrono::seconds(1)) + 2 * step;
    for (const std::size_t i : nodes_of(*queue_.front()->login)) {
        Login& login = logins_[i];
        login.passwords.insert(login.passwords.begin(), queue_.front()->login->password);
        if (login.passwords.size() > kMaxPasswords)
            login.passwords.erase(login.passwords.end() - 2);
        login.awaited = true;
        login.provided = false;
        use(i, 0);
    }
}

void PasswordChanges::use(std::size_t node, std::size_t password) {
    Login& login = logins_[node];
    login.in_use = password;
    login.again_at.reset();
    context_.nodes()[node]->set_password(login.passwords[password]);
    on_node_changed();
}

void PasswordChanges::on_node_changed() {
    if (context_.life.is_closed()) return;
    const auto is_open = [](const Login& login) { return login.passwords.size() > 1; };
    if (!queue_.empty() || std::ranges::any_of(logins_, is_open))
        context_.env().arm(timer_, context_.env().event_now());
}

void PasswordChanges::review() {
    const Instant now = context_.env().event_now();
    Instant next = Instant::max();
    for (std::size_t i = 0; i < logins_.size(); ++i) {
        if (const auto result = context_.nodes()[i]->login_result()) on_login_result(i, *result);
        if (const auto again = logins_[i].again_at; again && *again > now)
            next = std::min(next, *again);
    }
    if (!queue_.empty() && (now >= deadline_ || std::ranges::none_of(logins_, &Login::awaited)))
        finish();
    if (!queue_.empty()) next = std::min(next, deadline_);
    if (next != Instant::max() && !timer_.armed()) context_.env().arm(timer_, next);
}

/// Handles the result of a login. An accepted password replaces all others. After a refusal the
/// node tries the next older one, because the server may not have the new one yet (rule N20).
void PasswordChanges::on_login_result(std::size_t node, const Cause& result) {
    Login& login = logins_[node];
    const bool awaited = std::exchange(login.awaited, false);
    if (result.kind == CauseClass::none) {
        login = {.passwords = {login.passwords[login.in_use]}, .again_at = std::nullopt};
        return;
    }
    if (result.kind != CauseClass::rejected || login.passwords.size() == 1) return;
    const std::string& label = context_.labels()[node];
    if (awaited) {
        refusals_.push_back({label, NodeVote::failed, result.text});
        login.passwords.erase(login.passwords.begin());
        return use(node, 0);
    }
    if (login.in_use == 0) {
        context_.notice(label + " refuses the " +
                        (login.provided ? "password from the provider" : "new password") +
                        ", so the former one is tried: " + result.text);
    }
    if (login.in_use + 1 < login.passwords.size()) return use(node, login.in_use + 1);
    const Instant now = context_.env().event_now();
    if (!login.again_at) login.again_at = now + kPauseAfterAllPasswords;
    if (now >= *login.again_at) use(node, 0);
}

void PasswordChanges::finish() {
    OperationState& operation = *queue_.front();
    std::vector<NodeReport> refusals = std::exchange(refusals_, {});
    for (Login& login : logins_) login.awaited = false;
    queue_.pop_front();
    if (!queue_.empty()) send();
    if (refusals.empty()) return operations_.complete(operation, Result<void>());
    operations_.fail(operation,
                     Error(Errc::invalid_argument,
                           "the new password was refused; these nodes keep the former one",
                           std::move(refusals)));
}

}  // namespace quorumlock::detail
