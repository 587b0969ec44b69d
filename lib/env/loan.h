// Who may turn the loop of a ThreadRunner. The runner takes each step under its mutex, and
// tests/model/loan_test.cpp tries them in every order.
#pragma once

#include <cstdint>

namespace quorumlock::env {

enum class Loan : std::uint8_t {
    ours,      ///< A thread of ours turns the loop.
    offered,   ///< Nobody is on the loop, and a caller may borrow it.
    borrowed,  ///< A caller is on the loop.
    recalled,  ///< A caller is on the loop, and must leave it to our thread.
};

enum class LoanEvent : std::uint8_t {
    offer,   ///< No operation is open, so our thread waits beside the loop.
    borrow,  ///< A caller wants to turn the loop.
    leave,   ///< The borrower is done.
    recall,  ///< Somebody needs our thread on the loop.
};

struct LoanStep {
    Loan next = Loan::ours;
    bool granted = false;   ///< The caller is on the loop now.
    bool returned = false;  ///< The loop is ours again: wake our thread.
};

constexpr LoanStep step_loan(Loan loan, LoanEvent event) noexcept {
    switch (loan) {
        case Loan::ours:
            if (event == LoanEvent::offer) return {.next = Loan::offered};
            break;
        case Loan::offered:
            if (event == LoanEvent::borrow) return {.next = Loan::borrowed, .granted = true};
            if (event == LoanEvent::recall) return {.next = Loan::ours, .returned = true};
            break;
        case Loan::borrowed:
            if (event == LoanEvent::leave) return {.next = Loan::offered};
            if (event == LoanEvent::recall) return {.next = Loan::recalled};
            break;
        case Loan::recalled:
            if (event == LoanEvent::leave) return {.next = Loan::ours, .returned = true};
            break;
    }
    return {.next = loan};
}

/// What our thread waits for while the loop is on offer.
struct LoanWatch {
    bool muted = false;    ///< The loop's events are left to the caller.
    bool limited = false;  ///< It takes the loop back when the call's limit has passed.
};

/// `expected_back`: the caller's call is open, or its next one is about to begin. It may never
/// come, so whatever is left to it has a limit.
constexpr LoanWatch watch_after_leave(bool expected_back, bool has_callbacks) noexcept {
    return {.muted = expected_back, .limited = expected_back || has_callbacks};
}

constexpr bool is_lent(Loan loan) noexcept {
    return loan == Loan::offered || loan == Loan::borrowed;
}

constexpr bool has_borrower(Loan loan) noexcept {
    return loan == Loan::borrowed || loan == Loan::recalled;
}

}  // namespace quorumlock::env
