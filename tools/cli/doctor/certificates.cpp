// Checks when the certificates of a connection expire, to warn in time.
#include <algorithm>
#include <chrono>
#include <cstdio>

#include "lib/base/text.h"
#include "tools/cli/common/output.h"
#include "tools/cli/doctor/findings.h"

namespace quorumlock::cli {
namespace {

using Whose = DoctorCertificate::Whose;

const char* shown_as(Whose whose) {
    switch (whose) {
        case Whose::server:
            return "the server's certificate";
        case Whose::authority:
            return "the server's CA certificate";
        case Whose::client:
            return "our own certificate (cert=)";
        case Whose::ca:
            break;
    }
    return "the CA certificate in ca=";
}

/// Files are read again at each connect by clients, and by servers at `CONFIG SET tls-cert-file`.
const char* advice_for(Whose whose, const DoctorNode& node) {
    switch (whose) {
        case Whose::server:
            if (node.redis && node.redis->config_refused)
                return "ask the provider or an administrator to renew the server's certificate";
            return "renew the server's certificate (CONFIG SET tls-cert-file FILE tls-key-file "
                   "FILE)";
        case Whose::authority:
        case Whose::ca:
            return "replace the CA in three steps: add the new one to ca= of all clients, replace "
                   "the servers' certificates, remove the old CA";
        case Whose::client:
            break;
    }
    return "write the new certificate and key to the same files";
}

std::string days(std::int64_t count) {
    return std::to_string(count) + (count == 1 ? " day" : " days");
}

class CertificateJudge {
  public:
    CertificateJudge(int index, const DoctorNode& node, const DoctorTerms& terms,
                     std::vector<Finding>& findings)
        : index_(index), node_(node), terms_(terms), findings_(findings) {}

    void judge() {
        const DoctorCertificate* first = nullptr;
        bool worried = false;
        for (const DoctorCertificate& one : node_.certificates) {
            worried = judge(one) || worried;
            if (first == nullptr || one.it.end < first->it.end) first = &one;
        }
        if (worried || first == nullptr) return;
        say(Severity::ok, "the first to expire is " + text_of(*first) + ", " + ends(*first), "");
    }

  private:
    void say(Severity severity, std::string means, std::string advice) {
        findings_.push_back({index_, "certificate", severity, std::move(means), std::move(advice)});
    }
    static std::string text_of(const DoctorCertificate& one) {
        return std::string(shown_as(one.whose)) + " (" + one_line(one.it.subject) + ")";
    }
    std::string ends(const DoctorCertificate& one) const {
        return "which expires in " + days(days_left(one, node_)) + ", on " + date_text(one.it.end);
    }
    bool expired(const DoctorCertificate& one) const { return one.it.end < node_.wall; }

    /// While a CA is being replaced, its file has the old and the new one.
    bool another_authority() const {
        return std::any_of(node_.certificates.begin(), node_.certificates.end(),
                           [&](const DoctorCertificate& other) {
                               return other.whose == Whose::ca && !expired(other);
                           });
    }

    /// Returns false if there is nothing to do.
    bool judge(const DoctorCertificate& one) {
        if (expired(one)) {
            const std::string is = text_of(one) + " expired on " + date_text(one.it.end);
            if (one.whose == Whose::ca && another_authority()) {
                say(Severity::note, is + "; another one in that file has not",
                    "take it out of ca= once no server's certificate is signed by it");
            } else {
                say(Severity::error, is + ": connections that check it fail",
                    advice_for(one.whose, node_));
            }
            return true;
        }
        if (days_left(one, node_) >= terms_.questions.certificate_days) return false;
        say(Severity::warning,
            text_of(one) + " expires in " + days(days_left(one, node_)) + ", on " +
                date_text(one.it.end) + ": new connections fail after that",
            advice_for(one.whose, node_));
        return true;
    }

    const int index_;
    const DoctorNode& node_;
    const DoctorTerms& terms_;
    std::vector<Finding>& findings_;
};

}  // namespace

std::string date_text(std::chrono::seconds since_1970) {
    const std::chrono::sys_seconds at(since_1970);
    const auto day = std::chrono::floor<std::chrono::days>(at);
    const std::chrono::year_month_day date(day);
    const auto minutes = std::chrono::duration_cast<std::chrono::minutes>(at - day).count();
    char text[64];
    std::snprintf(text, sizeof text, "%04d-%02u-%02u %02d:%02d UTC", static_cast<int>(date.year()),
                  static_cast<unsigned>(date.month()), static_cast<unsigned>(date.day()),
                  static_cast<int>(minutes / 60), static_cast<int>(minutes % 60));
    return text;
}

std::int64_t days_left(const DoctorCertificate& certificate, const DoctorNode& node) noexcept {
    return std::chrono::floor<std::chrono::days>(certificate.it.end - node.wall).count();
}

const char* whose_name(Whose whose) noexcept {
    return enum_name(whose, {"server", "authority", "client", "ca"});
}

void judge_certificates(int index, const DoctorNode& node, const DoctorTerms& terms,
                        std::vector<Finding>& findings) {
    CertificateJudge(index, node, terms, findings).judge();
}

}  // namespace quorumlock::cli
