#include "lib/env/uv_lookup.h"

#include <uv.h>

#include <algorithm>
#include <format>
#include <system_error>
#include <utility>

#include "lib/base/cause_parts.h"
#include "lib/env/socket.h"
#include "lib/env/system.h"

namespace quorumlock::env {

std::shared_ptr<NameQuestion> NameQuestion::ask(const std::string& host, UvEnv& env) {
    auto question = std::make_shared<NameQuestion>();
    question->host = host;
    question->asked = env.now();
    question->env = &env;
    try {
        if (!numeric_address(host, 0)) {
            const std::lock_guard lock(question->mutex);  // It must not end before the detach.
            start_thread("ql-resolver", [question] { question->resolve(); }).detach();
            return question;
        }
        question->addresses.push_back(host);
    } catch (const std::system_error& error) {
        question->why = {CauseClass::unreachable,
                         std::format("the name look-up needs a thread: {}", error.what())};
    }
    question->answered = true;
    return question;
}

void NameQuestion::resolve() {
    addrinfo hints{};
    hints.ai_family = AF_UNSPEC;
    hints.ai_socktype = SOCK_STREAM;
    addrinfo* found = nullptr;
    const int status = getaddrinfo(host.c_str(), nullptr, &hints, &found);
    try {
        for (const addrinfo* one = found; status == 0 && one != nullptr; one = one->ai_next) {
            std::string text = numeric_text(*one->ai_addr);
            if (text.empty() || std::count(addresses.begin(), addresses.end(), text) != 0) {
                continue;
            }
            addresses.push_back(std::move(text));
        }
        const bool unknown = status == 0 || status == EAI_NONAME || status == EAI_NODATA;
        if (addresses.empty()) {
            const std::string ending =
                status == EAI_AGAIN ? " for now" : std::format(": {}", gai_strerror(status));
            why = unknown ? connection_failure(FailureCode::name_not_found, "name not found")
                          : connection_failure(FailureCode::lookup_failed,
                                               "the name look-up failed" + ending);
        }
    } catch (const std::bad_alloc&) {
        addresses.clear();
        why = {CauseClass::unreachable, "out of memory"};  // short enough to need no allocation
    }
    if (status == 0) freeaddrinfo(found);
    const std::lock_guard lock(mutex);
    answered = true;
    if (env != nullptr) env->wake();
}

UvLookup::UvLookup(UvEnv& env, const std::string& host, LookupEvents& events)
    : env_(env.closing() ? nullptr : &env), events_(events) {
    if (env_ == nullptr) return;
    question_ = env.ask(host);
    env.lookups.push_back(this);
    look();
}

void UvLookup::look() {
    if (question_ != nullptr && question_->answered) env_->post(*this);
}

void UvLookup::run() {
    const auto question = std::move(question_);
    events_.on_addresses(question->addresses, question->why);  // May destroy this.
}

void UvLookup::shut() noexcept {
    if (env_ == nullptr) return;
    env_->unpost(*this);
    std::erase(env_->lookups, this);
    env_ = nullptr;
}

}  // namespace quorumlock::env
