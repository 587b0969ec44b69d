// For the small private steps that run once for each server in each round. A call costs more than
// their work, and the compiler cannot know how often they run.
#pragma once

#define QL_INLINE [[gnu::always_inline]] inline
