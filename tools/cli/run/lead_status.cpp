#include "tools/cli/run/lead_status.h"

#include <utility>

#include "lib/base/text.h"

namespace quorumlock::cli {
namespace {

bool is_healthy(LeadRole role) { return role == LeadRole::leader || role == LeadRole::standby; }

}  // namespace

LeadStatus::LeadStatus(const std::string& name)
    : server_([this](std::string_view path) { return page(path); }) {
    for (const char c : printable(name)) {
        if (c == '"' || c == '\\') label_ += '\\';
        label_ += c;
    }
}

Result<void> LeadStatus::listen(const std::string& address) {
    metrics_ = std::make_shared<PrometheusMetrics>();
    return server_.listen(address);
}

SideJob LeadStatus::serving(std::function<LeadRole()> role) {
    role_ = std::move(role);
    return {server_.fd(), [this] { server_.serve(); }};
}

PageServer::Page LeadStatus::page(std::string_view path) const {
    if (path == "/metrics") return {"200 OK", metrics(role_())};
    if (path != "/leader" && path != "/health") {
        return {"404 Not Found", "ask for /leader, /health or /metrics\n"};
    }
    const LeadRole role = role_();
    const bool good = path == "/leader" ? role == LeadRole::leader : is_healthy(role);
    return {good ? "200 OK" : "503 Service Unavailable",
            enum_name(role, {"leader\n", "standby\n", "no quorum\n", "stopping\n", "lost\n"})};
}

std::string LeadStatus::metrics(LeadRole role) const {
    std::string text, metric;
    const auto begin = [&](const char* name, const char* type, const char* help) {
        metric = name;
        text += "# HELP " + metric + " " + help + "\n# TYPE " + metric + " " + type + "\n";
    };
    const auto sample = [&](std::uint64_t value, const char* labels = "") {
        text += metric + "{name=\"" + label_ + "\"" + labels + "} " + std::to_string(value) + "\n";
    };
    begin("quorumlock_lead_healthy", "gauge", "1 while this process leads or could take over.");
    sample(is_healthy(role));
    begin("quorumlock_lead_terms_total", "counter", "How often this process was elected.");
    sample(terms_);
    begin("quorumlock_lead_checks_total", "counter", "Health checks of the leader's command.");
    sample(passed_, ",outcome=\"passed\"");
    sample(failed_, ",outcome=\"failed\"");
    return text + metrics_->text();
}

}  // namespace quorumlock::cli
