// The parts of a cause that says only that no answer came.
#pragma once

#include <memory>

#include "lib/base/cause_parts.h"
#include "lib/env/lasting.h"

namespace quorumlock::env {

/// All such causes share these parts, so that the answers of a silent node allocate nothing.
inline const std::shared_ptr<const CauseParts>& no_answer_parts() {
    return lasting([] { return connection_failure(FailureCode::no_answer, "").parts; });
}

}  // namespace quorumlock::env
