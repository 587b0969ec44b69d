// The compiler cannot know which functions run for every lock. There, a call often costs more than
// its work.
#pragma once

/// A small private step.
#define QL_INLINE [[gnu::always_inline]] inline
/// Where an event enters. All that it calls is compiled into it, except for what is rare.
#define QL_FLAT [[gnu::flatten]]
#define QL_RARE [[gnu::noinline]]
