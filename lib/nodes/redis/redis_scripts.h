// The Lua scripts and their SHA-1. Each file in scripts/ describes its keys, arguments and replies.
// cmake/embed_scripts.cmake makes these constants of them.
//
// Rule N10: a script that replies with an error has written nothing, unless the error is QLHALF. No
// script has a shebang line: with one, a server that is out of memory would refuse even a release.
#pragma once

#include <string_view>

namespace quorumlock::nodes {

extern const std::string_view kAcquireScript, kAcquireSha;
extern const std::string_view kRaiseScript, kRaiseSha;
extern const std::string_view kExtendScript, kExtendSha;
extern const std::string_view kReleaseScript, kReleaseSha;
extern const std::string_view kFindDeleteScript;
extern const std::string_view kInspectScript;
extern const std::string_view kRestoreCounterScript;
extern const std::string_view kSwapScript;

extern const std::string_view kAcquireSharedScript, kAcquireSharedSha;
extern const std::string_view kRaiseSharedScript, kRaiseSharedSha;
extern const std::string_view kSharedScript, kSharedSha;
extern const std::string_view kDowngradeScript;
extern const std::string_view kAnnounceScript;

extern const std::string_view kLineScript, kLineSha;
extern const std::string_view kSurveyScript;
extern const std::string_view kWatchScript;

extern const std::string_view kMarkScript;
extern const std::string_view kReadMarkScript;

extern const std::string_view kServerMarkScript, kDigestScript;
extern const std::string_view kProbationScript, kProbationSha;
extern const std::string_view kPromotionScript;
extern const std::string_view kSelectScript;
extern const std::string_view kInfoScript;
extern const std::string_view kRecordScript;

}  // namespace quorumlock::nodes
