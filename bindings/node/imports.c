// Finds Node-API in the program when Windows loads the addon. An import library would fix the
// program's name as node.exe, and so exclude Bun, Electron and single executable applications.
#include "lib/env/os/program.h"

// The linker reports a function that the addon calls and this list lacks.
// clang-format off
#define FUNCTIONS(X) \
    X(add_env_cleanup_hook) X(async_destroy) X(async_init) X(call_function) \
    X(call_threadsafe_function) X(close_callback_scope) X(close_handle_scope) X(create_array) \
    X(create_double) X(create_external) X(create_function) X(create_int32) X(create_int64) \
    X(create_object) X(create_reference) X(create_string_utf8) X(create_threadsafe_function) \
    X(delete_reference) X(get_boolean) X(get_cb_info) X(get_instance_data) X(get_named_property) \
    X(get_null) X(get_reference_value) X(get_undefined) X(get_value_double) X(get_value_external) \
    X(get_value_int64) X(get_value_string_utf8) X(open_callback_scope) X(open_handle_scope) \
    X(ref_threadsafe_function) X(release_threadsafe_function) X(remove_env_cleanup_hook) \
    X(set_element) X(set_instance_data) X(set_named_property) X(unref_threadsafe_function) \
    X(get_uv_event_loop)
// clang-format on

// The compiler calls an imported function through a pointer with this name.
#define POINTER(name) void *__imp_napi_##name;
FUNCTIONS(POINTER)  // NOLINT(bugprone-reserved-identifier)

// Windows calls this. With 0, the addon does not load.
int DllMain(void *self, unsigned long reason, void *reserved) {
    (void)self, (void)reserved;
    enum { LOADING = 1 };
#define FIND(name) &&(__imp_napi_##name = quorumlock_program_function("napi_" #name))
    return reason != LOADING || (1 FUNCTIONS(FIND));
}
