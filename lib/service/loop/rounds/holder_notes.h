// Says who holds a lock, for people. Rule C7. On the loop.
//
// With a label, the note is in the lock's key. Without one, the key has only the token, which is
// all that some clients can extend and release. A lock that lasts then gets a note beside its key.
#pragma once

#include <chrono>
#include <string>
#include <string_view>

#include "lib/base/holder_kind.h"
#include "lib/service/handles/lease.h"

namespace quorumlock::detail {

class Context;

/// A shorter lock costs no command for its note.
inline constexpr Nanos kNamedAfter = std::chrono::seconds(2);

class HolderNotes {
  public:
    explicit HolderNotes(const Context& context) : context_(context) {}

    /// For nodes::Ask::note. These two are valid until the next call.
    std::string_view in_key(const Lease& lease);
    std::string_view in_kept_key(const Lease& lease);

    /// These set Lease::note_at, when write() is due.
    void on_granted(Lease& lease) const;
    void on_extended(Lease& lease) const;
    void on_key_returned(Lease& lease) const;

    /// Nobody waits for these two.
    void write(Lease& lease);
    void remove(Lease& lease) const;

  private:
    std::string_view text(const Lease& lease, HolderKind kind);

    const Context& context_;
    std::string text_;
    Nanos text_second_{-1};
    HolderKind text_kind_ = HolderKind::worker;
};

}  // namespace quorumlock::detail
