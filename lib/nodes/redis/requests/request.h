// Each request to a Redis server is a type. One that carries out a step has:
//
//  - kStep
//  - encode(), which writes its commands
//  - read(), which says what each reply means
//  - fallback(), the request that follows after NOSCRIPT, or if read() asks for it
#pragma once

#include <variant>

#include "lib/nodes/redis/requests/acquires.h"
#include "lib/nodes/redis/requests/holds.h"
#include "lib/nodes/redis/requests/housekeeping.h"
#include "lib/nodes/redis/requests/lines.h"
#include "lib/nodes/redis/requests/records.h"

namespace quorumlock::nodes::requests {

template <class T>
concept ForStep = requires {
    T::kStep;
};

using Any =
    std::variant<Ping, LogIn, Asking, History, Identify, ScriptedInfo, UpdateRecord, ExchangeMark,
                 FindDeletion, Caching, Tracking, SetAcquire, ScriptAcquire, PlainAcquire, Raise,
                 RestoreCounter, Extend, Repair, Swap, Downgrade, Release, DeleteIfEqual, Inspect,
                 ReadMark, WriteMark, ReadNote, WriteNote, Announce, TrackBell, PeekAtLine,
                 MoveInLine, SurveySlots, WatchSlots, Slots>;

}  // namespace quorumlock::nodes::requests
