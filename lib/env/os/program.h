/* For the C code of a binding: what the program that has loaded it exports. */
#pragma once

#include <stddef.h>

#ifdef _WIN32
#include <windows.h>
#else
#include <dlfcn.h>
#endif

/* The address of a function of the program, or NULL. */
static inline void *quorumlock_program_function(const char *name) {
#ifdef _WIN32
    return (void *)GetProcAddress(GetModuleHandleW(NULL), name);
#else
    return dlsym(dlopen(NULL, RTLD_LAZY), name);
#endif
}
