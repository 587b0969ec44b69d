#include "lib/service/loop/servers/password_changes.h"

#include <algorithm>
#include <utility>

namespace quorumlock::detail {

void PasswordChanges::start(OperationState& operation) {
    if (auto error = check(*operation.login)) return operations_.fail(operation, *std::move(error));
    in_use_.resize(context_.nodes().size());
    queue_.push_back(&operation);
    if (queue_.size() == 1) send();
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
    constexpr std::size_t kMaxBytes = 16384;  // Redis takes no more before a login.
    if (login.password.empty() || login.password.size() > kMaxBytes)
        return Error(Errc::invalid_argument, "password must have 1 .. 16384 bytes");
    if (!nodes_of(login).empty()) return std::nullopt;
    std::string names;
    for (const std::string& label : context_.labels()) names += (names.empty() ? "" : ", ") + label;
    return Error(Errc::invalid_argument, "no node has this name; the nodes are " + names);
}

void PasswordChanges::send() {
    env::Env& env = context_.env();
    env.arm(timer_, env.event_now() + context_.settings().options.connect_timeout);
    const NewPassword& login = *queue_.front()->login;
    for (const std::size_t i : nodes_of(login)) context_.nodes()[i]->set_password(login.password);
    on_node_changed();
}

void PasswordChanges::on_node_changed() {
    if (queue_.empty()) return;
    const auto has_result = [this](std::size_t i) {
        return context_.nodes()[i]->login_result().has_value();
    };
    if (std::ranges::all_of(nodes_of(*queue_.front()->login), has_result))
        context_.env().arm(timer_, context_.env().event_now());
}

void PasswordChanges::finish() {
    OperationState& operation = *queue_.front();
    std::vector<NodeReport> refusals;
    for (const std::size_t i : nodes_of(*operation.login)) {
        nodes::Node& node = *context_.nodes()[i];
        const Cause result = node.login_result().value_or(Cause{});
        if (result.kind == CauseClass::rejected) {
            refusals.push_back({node.label(), NodeVote::failed, result.text});
            node.set_password(in_use_[i]);  // Rule N20
        } else {
            in_use_[i] = operation.login->password;
        }
    }
    queue_.pop_front();
    context_.env().disarm(timer_);
    if (!queue_.empty()) send();
    if (refusals.empty()) return operations_.complete(operation, Result<void>());
    operations_.fail(operation,
                     Error(Errc::invalid_argument,
                           "the new password was refused; these nodes keep the former one",
                           std::move(refusals)));
}

}  // namespace quorumlock::detail
