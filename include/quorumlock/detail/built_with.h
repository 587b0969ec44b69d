// The C++ standard library that the library was built with. An installation has its own copy of
// this file. This one is for a program that is built together with the library, so it names only
// the oldest libstdc++ that works.
#pragma once

#define QUORUMLOCK_BUILT_WITH_LIBSTDCXX 16
