// Passes calls from index.js to quorumlock/c.h, and the results back.
//
// Each service has slots for its open operations. A call returns the number of its slot at once.
// When operations are done, it calls deliver(slot, result, slot, result, ...).
// A failed operation's result is an object with the property `error`.
// The result for the slot -1 is an array of events.
//
// It needs only Node-API, so that it also runs in Bun. In Node.js, the event loop itself reads the
// replies to a call that is alone.
#define NAPI_VERSION 8
#include <node_api.h>
#include <stdlib.h>
#include <string.h>

#include <quorumlock/c.h>

#include "bindings/node/host_poll.h"
#include "lib/c/wake.h"

typedef enum {
    ACQUIRE,
    ACQUIRE_ALL,
    ADOPT,
    CAMPAIGN,
    ONCE,
    END_JOB,
    JOB_HISTORY,
    INSPECT,
    OBSERVE_LEADER,
    NODES,
    CLOSE,
    EXTEND_TOKEN,
    RELEASE_TOKEN,
    BREAK_LOCK,
    SET_PASSWORD,
    EXTEND,
    DOWNGRADE,
    RELEASE,
    LOST
} Call;

enum { EVENTS = -1 };

typedef struct {
    ql_ticket *ticket;
    Call call;
    int next_free;
} Slot;

typedef struct {
    napi_env env;
    ql_service *locks;               // NULL: it is closed.
    ql_ticket *events;               // Done when there are any.
    napi_threadsafe_function ready;  // Runs on_ready(). NULL: it is finalized.
    napi_ref deliver;
    napi_async_context async;
    HostPoll *replies;  // Runs on_replies(). NULL: not needed yet.
    int reads_replies;  // The program has an event loop for that.
    Slot *slots;
    int size, first_free;
    int used;     // slots
    int awaited;  // operations that keep the process alive
    int closed;   // It ends when no slot is used.
    int hooked;   // on_cleanup() is still to run.
    int owners;   // JavaScript and `ready`
} Service;

// ---- slots ----

static void count(Service *service, int change) {
    service->awaited += change;
    if (service->awaited == 0) napi_unref_threadsafe_function(service->env, service->ready);
    if (service->awaited == 1 && change == 1) {
        napi_ref_threadsafe_function(service->env, service->ready);
    }
}

static int new_slot(Service *service) {
    if (service->first_free == service->size) {
        const int size = service->size * 2 + 16;
        Slot *slots = realloc(service->slots, size * sizeof *slots);
        if (slots == NULL) abort();
        service->slots = slots;
        for (int i = service->size; i < size; i++) slots[i] = (Slot){.next_free = i + 1};
        service->size = size;
    }
    const int slot = service->first_free;
    service->first_free = service->slots[slot].next_free;
    service->used++;
    return slot;
}

static void free_slot(Service *service, int slot) {
    ql_ticket_free(service->slots[slot].ticket);
    service->slots[slot] = (Slot){.next_free = service->first_free};
    service->first_free = slot;
    service->used--;
}

// ---- the end of a service ----

static void leave(Service *service) {
    if (--service->owners == 0) free(service);
}

static void end(Service *service) {
    if (service->locks == NULL) return;
    quorumlock_wake_with(service->locks, NULL, NULL);
    host_poll_close(service->replies);
    for (int i = 0; i < service->size; i++) ql_ticket_free(service->slots[i].ticket);
    free(service->slots);
    ql_ticket_free(service->events);
    ql_service_free(service->locks);
    service->locks = NULL;
    if (service->ready != NULL) napi_release_threadsafe_function(service->ready, napi_tsfn_release);
}

static void on_cleanup(void *data) {
    Service *service = data;
    service->hooked = 0;
    end(service);
}

// When a worker ends, the runtime decides whether this or on_cleanup() runs first.
static void on_ready_finalized(napi_env env, void *data, void *hint) {
    (void)env, (void)hint;
    Service *service = data;
    service->ready = NULL;
    if (service->hooked) napi_remove_env_cleanup_hook(service->env, on_cleanup, service);
    end(service);
    napi_delete_reference(service->env, service->deliver);
    if (service->async != NULL) napi_async_destroy(service->env, service->async);
    leave(service);
}

static void on_service_collected(napi_env env, void *service, void *hint) {
    (void)env, (void)hint;
    leave(service);
}

// A lock that is garbage is not released, because it may still protect work that runs: V8 collects
// a variable after its last use, not at the end of its function. But it is not extended any more.
static void on_lock_collected(napi_env env, void *lock, void *hint) {
    (void)hint;
    if (ql_held(lock)) {
        napi_handle_scope scope;
        napi_value tell, name;
        void *reference;
        ql_detach(lock);
        napi_open_handle_scope(env, &scope);
        napi_get_instance_data(env, &reference);
        napi_get_reference_value(env, reference, &tell);
        napi_create_string_utf8(env, ql_resource(lock), NAPI_AUTO_LENGTH, &name);
        napi_call_function(env, tell, tell, 1, &name, NULL);
        napi_close_handle_scope(env, scope);
    }
    if (ql_held(lock)) {  // `strict` has refused to detach it, and freeing it would release it.
        quorumlock_stop_renewing(lock);
    } else {
        ql_lock_free(lock);
    }
}

// onForgotten(tell)
static napi_value on_forgotten(napi_env env, napi_callback_info info) {
    napi_value tell;
    napi_ref reference;
    size_t count = 1;
    napi_get_cb_info(env, info, &count, &tell, NULL, NULL);
    napi_create_reference(env, tell, 1, &reference);
    napi_set_instance_data(env, reference, NULL, NULL);
    return NULL;
}

// ---- results ----

static void set(napi_env env, napi_value object, const char *name, napi_value value) {
    napi_set_named_property(env, object, name, value);
}

// An empty text becomes null.
static void set_text(napi_env env, napi_value object, const char *name, const char *text) {
    napi_value value;
    if (*text == '\0') {
        napi_get_null(env, &value);
    } else {
        napi_create_string_utf8(env, text, NAPI_AUTO_LENGTH, &value);
    }
    set(env, object, name, value);
}

// A number that is not known becomes null.
static void set_number(napi_env env, napi_value object, const char *name, double number) {
    napi_value value;
    if (number < 0) {
        napi_get_null(env, &value);
    } else {
        napi_create_double(env, number, &value);
    }
    set(env, object, name, value);
}

static napi_value failure(napi_env env, ql_code code, const char *message) {
    napi_value object;
    napi_create_object(env, &object);
    set_text(env, object, "error", ql_code_name(code));
    set_text(env, object, "message", message);
    return object;
}

static napi_value failure_of(napi_env env, const ql_ticket *ticket) {
    napi_value object = failure(env, ql_result(ticket), ql_message(ticket)), nodes;
    set_number(env, object, "holderRemaining", ql_holder_remaining(ticket));
    napi_create_array(env, &nodes);
    const ql_report *report;
    for (uint32_t i = 0; (report = ql_report_at(ticket, i)) != NULL; i++) {
        napi_value node;
        napi_create_object(env, &node);
        set_text(env, node, "node", report->node);
        set_text(env, node, "vote", report->vote);
        set_text(env, node, "cause", report->cause);
        napi_set_element(env, nodes, i, node);
    }
    set(env, object, "nodes", nodes);
    return object;
}

static napi_value nodes_of(napi_env env, const ql_ticket *ticket) {
    napi_value nodes;
    napi_create_array(env, &nodes);
    const ql_node *node;
    for (uint32_t i = 0; (node = ql_node_at(ticket, i)) != NULL; i++) {
        napi_value object, ready;
        napi_create_object(env, &object);
        set_text(env, object, "name", node->name);
        set_text(env, object, "kind", node->kind);
        set_text(env, object, "version", node->version);
        napi_get_boolean(env, node->ready, &ready);
        set(env, object, "ready", ready);
        set_text(env, object, "cause", node->cause);
        set_number(env, object, "roundTrip", node->round_trip / 1000.0);
        napi_set_element(env, nodes, i, object);
    }
    return nodes;
}

static napi_value run_of(napi_env env, const ql_ticket *ticket) {
    const ql_run *run = ql_run_of(ticket);
    napi_value object;
    napi_create_object(env, &object);
    if (run == NULL) return object;
    set_text(env, object, "by", run->by);
    set_number(env, object, "started", run->started);
    set_number(env, object, "countsFor", run->counts_for);
    return object;
}

static napi_value record_of(napi_env env, const ql_run_record *record) {
    napi_value object;
    if (record == NULL) {
        napi_get_null(env, &object);
        return object;
    }
    napi_create_object(env, &object);
    set_text(env, object, "by", record->by);
    set_text(env, object, "runKey", record->run_key);
    set_text(env, object, "outcome", record->outcome);
    set_number(env, object, "exitCode", record->exit_code);
    set_number(env, object, "started", record->started);
    set_number(env, object, "duration", record->duration);
    return object;
}

static napi_value history_of(napi_env env, const ql_ticket *ticket) {
    const ql_history *history = ql_history_of(ticket);
    napi_value object, runs, flag;
    napi_create_object(env, &object);
    napi_create_array(env, &runs);
    for (uint32_t i = 0; ql_record_at(ticket, i) != NULL; i++) {
        napi_set_element(env, runs, i, record_of(env, ql_record_at(ticket, i)));
    }
    set(env, object, "runs", runs);
    set(env, object, "lastSuccess", record_of(env, history->last_success));
    set(env, object, "lastFailure", record_of(env, history->last_failure));
    napi_get_boolean(env, history->overdue, &flag);
    set(env, object, "overdue", flag);
    napi_get_boolean(env, history->failing, &flag);
    set(env, object, "failing", flag);
    return object;
}

static napi_value result_of(napi_env env, Call call, ql_ticket *ticket) {
    napi_value result;
    // A lock may have ended since the ticket was done. Both calls then change the result.
    const int must_run = call == ONCE && ql_must_run(ticket);
    ql_lock *lock = call <= CAMPAIGN ? ql_take_lock(ticket) : must_run ? ql_job_lock(ticket) : NULL;
    if (ql_result(ticket) != QL_OK) return failure_of(env, ticket);
    if (lock != NULL) {
        if (napi_create_external(env, lock, on_lock_collected, NULL, &result) != napi_ok) {
            ql_lock_free(lock);  // This worker is being terminated.
            return NULL;
        }
        return result;
    }
    if (call == INSPECT || call == OBSERVE_LEADER) {
        const ql_inspection *seen = ql_inspection_of(ticket);
        napi_create_object(env, &result);
        set_text(env, result, "holder", seen->holder);
        set_text(env, result, "heldBy", seen->held_by);
        set_number(env, result, "heldFor", seen->held_for);
        set_number(env, result, "remaining", seen->remaining);
        set_number(env, result, "votes", seen->votes);
        set_number(env, result, "waiting", seen->waiting);
        set_number(env, result, "slotsInUse", seen->slots_in_use);
        return result;
    }
    if (call == JOB_HISTORY) return history_of(env, ticket);
    if (call == NODES) return nodes_of(env, ticket);
    if (call == END_JOB || (call == ONCE && !must_run)) return run_of(env, ticket);
    napi_get_undefined(env, &result);
    return result;
}

static void await_events(Service *service) {
    service->events = ql_await_event(service->locks);
    if (service->events == NULL) abort();
    ql_enqueue(service->events, (void *)(intptr_t)EVENTS);
}

static napi_value take_events(napi_env env, Service *service) {
    napi_value events;
    ql_event event;
    napi_create_array(env, &events);
    for (uint32_t i = 0; ql_next_event(service->locks, &event); i++) {
        napi_value object;
        napi_create_object(env, &object);
        set_number(env, object, "kind", event.kind);
        set_number(env, object, "level", event.level);
        set_text(env, object, "name", event.name);
        set_text(env, object, "message", event.message);
        napi_set_element(env, events, i, object);
    }
    if (ql_result(service->events) == QL_OK) {
        ql_ticket_free(service->events);
        await_events(service);
    }
    return events;
}

static _Thread_local bool is_reading;  // This thread collects the results next.

// Any thread may call it.
static void wake(void *ready) {
    if (!is_reading) napi_call_threadsafe_function(ready, NULL, napi_tsfn_nonblocking);
}

// Fills in the arguments of deliver(), and returns their number.
static size_t collect(napi_env env, Service *service, napi_value results[128]) {
    size_t length = 0;
    for (ql_ticket *ticket; length < 128 && (ticket = ql_next(service->locks)) != NULL;) {
        const int slot = (int)(intptr_t)ql_tag(ticket);
        napi_create_int32(env, slot, &results[length++]);
        if (slot == EVENTS) {
            results[length++] = take_events(env, service);
            continue;
        }
        const Call call = service->slots[slot].call;
        results[length++] = result_of(env, call, ticket);
        if (call != LOST) count(service, -1);
        if (call == CLOSE) service->closed = 1;
        // The ticket of a job that must run is needed for END_JOB.
        if (call != ONCE || !ql_must_run(ticket)) free_slot(service, slot);
    }
    if (length == 128) wake(service->ready);  // There may be more.
    if (service->closed && service->used == 0) end(service);
    return length;
}

static void on_ready(napi_env env, napi_value deliver, void *context, void *data) {
    (void)data;
    Service *service = context;
    if (env == NULL || service->locks == NULL) return;
    napi_value results[128];
    const size_t length = collect(env, service, results);
    if (length > 0) napi_call_function(env, deliver, deliver, length, results, NULL);
}

static void on_replies(void *context) {
    Service *service = context;
    napi_env env = service->env;
    is_reading = true;
    host_poll_watch(service->replies, quorumlock_turn(service->locks));
    is_reading = false;
    napi_handle_scope scope;
    napi_value results[128], deliver;
    napi_open_handle_scope(env, &scope);
    napi_get_reference_value(env, service->deliver, &deliver);
    const size_t length = collect(env, service, results);
    if (length > 0) {
        // Promises and ticks run when this scope closes. napi_make_callback() would catch their
        // errors.
        napi_callback_scope callbacks;
        napi_open_callback_scope(env, deliver, service->async, &callbacks);
        napi_call_function(env, deliver, deliver, length, results, NULL);
        napi_close_callback_scope(env, callbacks);
    }
    napi_close_handle_scope(env, scope);
}

// Calls that overlap go through the library's thread, where they share their writes.
static void await_result(Service *service, int slot) {
    ql_ticket *ticket = service->slots[slot].ticket;
    void *tag = (void *)(intptr_t)slot;
    if (!service->reads_replies || service->awaited > 1) {
        ql_enqueue(ticket, tag);
        return;
    }
    const int fd = quorumlock_enqueue_here(ticket, tag);
    if (fd >= 0 && service->replies == NULL) {
        service->replies = host_poll_open(service->env, fd, on_replies, service);
        service->reads_replies = service->replies != NULL;
    }
    host_poll_watch(service->replies, fd >= 0);
}

// ---- calls ----

static int64_t integer(napi_env env, napi_value value) {
    int64_t number = 0;
    napi_get_value_int64(env, value, &number);
    return number;
}

// The caller frees it. A value that is no string becomes "".
static char *string(napi_env env, napi_value value, size_t *length) {
    size_t size = 0;
    napi_get_value_string_utf8(env, value, NULL, 0, &size);
    char *text = calloc(size + 1, 1);
    if (text == NULL) abort();
    napi_get_value_string_utf8(env, value, text, size + 1, length);
    return text;
}

static napi_value get(napi_env env, napi_value object, const char *name) {
    napi_value value = NULL;
    napi_get_named_property(env, object, name, &value);
    return value;
}

// An option that is undefined has its default.
static int64_t service_time(napi_env env, napi_value options, const char *name) {
    int64_t number = 0;
    if (napi_get_value_int64(env, get(env, options, name), &number) != napi_ok) return 0;
    return number == 0 ? QL_ZERO : number;
}

static int renewal(napi_env env, napi_value options) {
    bool on = false;
    if (napi_get_value_bool(env, get(env, options, "renew"), &on) != napi_ok) return 0;
    return on ? 1 : QL_RENEW_OFF;
}

static ql_service *open_with(napi_env env, napi_value uris, napi_value given, ql_error *error) {
    char *texts[] = {string(env, uris, NULL), string(env, get(env, given, "label"), NULL),
                     string(env, get(env, given, "clientName"), NULL),
                     string(env, get(env, given, "prefix"), NULL)};
    ql_service_options options = {
        .size = sizeof options,
        .max_ttl = service_time(env, given, "maxTtl"),
        .node_timeout = service_time(env, given, "nodeTimeout"),
        .connect_timeout = service_time(env, given, "connectTimeout"),
        .min_validity = service_time(env, given, "minValidity"),
        .drain_timeout = service_time(env, given, "drainTimeout"),
        .fence_retention = service_time(env, given, "fenceRetention"),
        .retry_delay = service_time(env, given, "retryDelay"),
        .retry_delay_max = service_time(env, given, "retryDelayMax"),
        .max_backlog = (size_t)integer(env, get(env, given, "maxBacklog")),
        .restart_guard = (ql_restart_guard)integer(env, get(env, given, "restartGuard")),
        .label = texts[1],
        .client_name = texts[2],
        .prefix = texts[3],
        .events = integer(env, get(env, given, "debug")) ? QL_EVENTS_DEBUG : QL_EVENTS_QUEUE};
    double drift = 0;
    if (napi_get_value_double(env, get(env, given, "driftFactor"), &drift) == napi_ok) {
        options.drift_factor = drift == 0 ? (double)QL_ZERO : drift;
    }
    ql_service *locks = ql_open(texts[0], &options, error);
    for (size_t i = 0; i < sizeof texts / sizeof *texts; i++) free(texts[i]);
    return locks;
}

// open(uris, options, deliver, hasLibuv)
static napi_value open_service(napi_env env, napi_callback_info info) {
    napi_value args[4], name, value;
    size_t count = 4;
    napi_get_cb_info(env, info, &count, args, NULL, NULL);
    ql_error error;
    ql_service *locks = open_with(env, args[0], args[1], &error);
    if (locks == NULL) return failure(env, error.code, error.message);

    Service *service = calloc(1, sizeof *service);
    if (service == NULL) abort();
    *service = (Service){.env = env, .locks = locks, .owners = 2};
    napi_create_string_utf8(env, "quorumlock", NAPI_AUTO_LENGTH, &name);
    if (napi_create_threadsafe_function(env, args[2], NULL, name, 0, 1, service, on_ready_finalized,
                                        service, on_ready, &service->ready) != napi_ok) {
        ql_service_free(locks);
        free(service);
        return failure(env, QL_CLOSED, "cannot open a service while this thread is ending");
    }
    napi_unref_threadsafe_function(env, service->ready);
    napi_create_reference(env, args[2], 1, &service->deliver);
    service->reads_replies =
        integer(env, args[3]) && napi_async_init(env, args[2], name, &service->async) == napi_ok;
    service->hooked = napi_add_env_cleanup_hook(env, on_cleanup, service) == napi_ok;
    quorumlock_wake_with(locks, wake, service->ready);
    await_events(service);
    napi_create_external(env, service, on_service_collected, NULL, &value);
    return value;
}

// end(service): closes the service and waits for it.
static napi_value end_service(napi_env env, napi_callback_info info) {
    napi_value arg;
    size_t count = 1;
    void *service = NULL;
    napi_get_cb_info(env, info, &count, &arg, NULL, NULL);
    napi_get_value_external(env, arg, &service);
    end(service);
    return NULL;
}

// metrics(service)
static napi_value metrics(napi_env env, napi_callback_info info) {
    napi_value arg, result = NULL;
    size_t count = 1;
    void *data = NULL;
    napi_get_cb_info(env, info, &count, &arg, NULL, NULL);
    napi_get_value_external(env, arg, &data);
    const Service *service = data;
    for (size_t size = 16384; service->locks != NULL; size *= 2) {
        char *text = malloc(size);
        if (text == NULL) abort();
        const size_t length = ql_metrics(service->locks, text, size);
        if (length < size) napi_create_string_utf8(env, text, length, &result);
        free(text);
        if (length < size) break;
    }
    return result;
}

// cancel(service, slot)
static napi_value cancel(napi_env env, napi_callback_info info) {
    napi_value args[2];
    size_t argc = 2;
    void *data = NULL;
    napi_get_cb_info(env, info, &argc, args, NULL, NULL);
    napi_get_value_external(env, args[0], &data);
    Service *service = data;
    if (service->locks == NULL) return NULL;
    free_slot(service, (int)integer(env, args[1]));
    count(service, -1);
    return NULL;
}

// `value` has up to 100 names, each with a null character at its end.
static ql_ticket *acquire_all(napi_env env, napi_value value, ql_service *locks,
                              const ql_acquire_options *options) {
    size_t size = 0, count = 0;
    char *text = string(env, value, &size);
    const char *names[100];
    for (const char *next = text; next < text + size && count < 100; next += strlen(next) + 1) {
        names[count++] = next;
    }
    ql_ticket *ticket = ql_acquire_all(locks, names, count, options);
    free(text);
    return ticket;
}

// args: service, name | names | handover, options, period
static ql_ticket *acquire(napi_env env, Call call, ql_service *locks, const char *name,
                          const napi_value *args) {
    const napi_value given = args[2];
    ql_acquire_options options = {.size = sizeof options,
                                  .ttl = integer(env, get(env, given, "ttl")),
                                  .wait = integer(env, get(env, given, "wait")),
                                  .renew = renewal(env, given),
                                  .renew_every = integer(env, get(env, given, "every")),
                                  .max_hold = integer(env, get(env, given, "maxHold")),
                                  .no_fence = !integer(env, get(env, given, "fence"))};
    if (call == ADOPT) {
        char *handover = string(env, args[1], NULL);
        ql_ticket *ticket = ql_adopt(locks, handover, &options);
        free(handover);
        return ticket;
    }
    if (call == ONCE) {
        char *key = string(env, get(env, given, "runKey"), NULL);
        options.again = (int)integer(env, get(env, given, "again"));
        options.parallel = integer(env, get(env, given, "parallel"));
        options.run_key = *key == '\0' ? NULL : key;
        ql_ticket *ticket = ql_once(locks, name, integer(env, args[3]), &options);
        free(key);
        return ticket;
    }
    options.slots = (int)integer(env, get(env, given, "slots"));
    options.permits = integer(env, get(env, given, "permits"));
    options.shared = (int)integer(env, get(env, given, "shared"));
    if (call == ACQUIRE) return ql_acquire(locks, name, &options);
    return acquire_all(env, args[1], locks, &options);
}

// args: service, name, token, ttl | by
static ql_ticket *by_token(napi_env env, Call call, ql_service *locks, const char *name,
                           const napi_value *args) {
    char *token = string(env, args[2], NULL), *by = string(env, args[3], NULL);
    ql_ticket *ticket = call == RELEASE_TOKEN ? ql_release_token(locks, name, token)
                        : call == BREAK_LOCK
                            ? ql_break_lock(locks, name, token, by)
                            : ql_extend_token(locks, name, token, integer(env, args[3]));
    free(token);
    free(by);
    return ticket;
}

// args: service, node, password
static ql_ticket *set_password(napi_env env, ql_service *locks, const char *node,
                               const napi_value *args) {
    char *password = string(env, args[2], NULL);
    ql_ticket *ticket = ql_set_password(locks, password, node);
    free(password);
    return ticket;
}

static ql_ticket *begin(napi_env env, Call call, Service *service, const napi_value *args) {
    char name[4096 + 8];  // The library refuses names of more than 4096 bytes.
    void *lock = NULL;
    name[0] = '\0';
    if (call >= EXTEND) {
        napi_get_value_external(env, args[1], &lock);
    } else {
        napi_get_value_string_utf8(env, args[1], name, sizeof name, NULL);
    }
    switch (call) {
        case ACQUIRE:
        case ACQUIRE_ALL:
        case ADOPT:
        case ONCE:
            return acquire(env, call, service->locks, name, args);
        case CAMPAIGN:
            return ql_campaign(service->locks, name, integer(env, args[2]));
        case END_JOB: {
            const int slot = (int)integer(env, args[1]);
            ql_ticket *ticket = ql_end_job(service->slots[slot].ticket, (int)integer(env, args[2]));
            free_slot(service, slot);
            return ticket;
        }
        case JOB_HISTORY:
            return ql_job_history(service->locks, name);
        case INSPECT:
            if (integer(env, args[2]) == 0) return ql_inspect(service->locks, name);
            return ql_inspect_slots(service->locks, name, (int)integer(env, args[2]));
        case OBSERVE_LEADER: {
            char known[512];
            const bool knows =
                napi_get_value_string_utf8(env, args[2], known, sizeof known, NULL) == napi_ok;
            return ql_observe_leader(service->locks, name, knows ? known : NULL);
        }
        case NODES:
            return ql_nodes(service->locks);
        case SET_PASSWORD:
            return set_password(env, service->locks, name, args);
        case CLOSE:
            return ql_close(service->locks);
        case EXTEND_TOKEN:
        case RELEASE_TOKEN:
        case BREAK_LOCK:
            return by_token(env, call, service->locks, name, args);
        case EXTEND:
            return ql_extend(lock, integer(env, args[2]));
        case DOWNGRADE:
            return ql_downgrade(lock);
        case RELEASE:
            return ql_release(lock);
        case LOST:
            return ql_lost(lock);
    }
    return NULL;
}

// CALL(service, name | lock | slot, ...) returns the slot, or undefined if the service is closed.
static napi_value start(napi_env env, napi_callback_info info) {
    napi_value args[4], result;
    size_t argc = 4;
    void *data;
    napi_get_cb_info(env, info, &argc, args, NULL, &data);
    const Call call = (Call)(intptr_t)data;
    napi_get_value_external(env, args[0], &data);
    Service *service = data;
    if (service->locks == NULL) return NULL;
    ql_ticket *ticket = begin(env, call, service, args);
    if (ticket == NULL) abort();  // There is no memory left.
    const int slot = new_slot(service);
    service->slots[slot] = (Slot){.ticket = ticket, .call = call};
    if (call != LOST) count(service, 1);
    await_result(service, slot);
    napi_create_int32(env, slot, &result);
    return result;
}

// PROPERTY(lock, index). Without an index, it is that of the first name.
typedef enum { HELD, REMAINING, FENCE, SLOT, VOTES, TOKEN, RESOURCE, DETACH, HAND_OVER } Property;

static napi_value about(napi_env env, napi_callback_info info) {
    napi_value args[2], result = NULL;
    size_t count = 2;
    void *data, *lock = NULL;
    napi_get_cb_info(env, info, &count, args, NULL, &data);
    napi_get_value_external(env, args[0], &lock);
    const size_t index = count > 1 ? (size_t)integer(env, args[1]) : 0;
    const char *text = NULL;
    switch ((Property)(intptr_t)data) {
        case HELD:
            napi_get_boolean(env, ql_held(lock), &result);
            break;
        case REMAINING:
            napi_create_int64(env, ql_remaining(lock), &result);
            break;
        case FENCE:
            napi_create_int64(env, (int64_t)ql_fence_at(lock, index), &result);
            break;
        case SLOT:
            napi_create_int32(env, ql_slot_at(lock, index), &result);
            break;
        case VOTES:
            napi_create_int32(env, ql_votes(lock), &result);
            break;
        case TOKEN:
            text = ql_token_at(lock, index);
            break;
        case RESOURCE:
            text = ql_resource_at(lock, index);
            break;
        case HAND_OVER:
            text = ql_hand_over(lock);
            break;
        case DETACH:
            ql_detach(lock);
            break;
    }
    if (text != NULL) napi_create_string_utf8(env, text, NAPI_AUTO_LENGTH, &result);
    return result;
}

NAPI_MODULE_INIT() {
    const struct {
        const char *name;
        napi_callback function;
        intptr_t data;
    } functions[] = {{"open", open_service, 0},
                     {"end", end_service, 0},
                     {"cancel", cancel, 0},
                     {"acquire", start, ACQUIRE},
                     {"acquireAll", start, ACQUIRE_ALL},
                     {"once", start, ONCE},
                     {"endJob", start, END_JOB},
                     {"jobHistory", start, JOB_HISTORY},
                     {"inspect", start, INSPECT},
                     {"observeLeader", start, OBSERVE_LEADER},
                     {"nodes", start, NODES},
                     {"close", start, CLOSE},
                     {"extendToken", start, EXTEND_TOKEN},
                     {"releaseToken", start, RELEASE_TOKEN},
                     {"extend", start, EXTEND},
                     {"downgrade", start, DOWNGRADE},
                     {"release", start, RELEASE},
                     {"lost", start, LOST},
                     {"held", about, HELD},
                     {"remaining", about, REMAINING},
                     {"fence", about, FENCE},
                     {"slot", about, SLOT},
                     {"token", about, TOKEN},
                     {"votes", about, VOTES},
                     {"resource", about, RESOURCE},
                     {"detach", about, DETACH},
                     {"handOver", about, HAND_OVER},
                     {"adopt", start, ADOPT},
                     {"metrics", metrics, 0},
                     {"campaign", start, CAMPAIGN},
                     {"breakLock", start, BREAK_LOCK},
                     {"setPassword", start, SET_PASSWORD},
                     {"onForgotten", on_forgotten, 0}};
    for (size_t i = 0; i < sizeof functions / sizeof *functions; i++) {
        napi_value function;
        napi_create_function(env, functions[i].name, NAPI_AUTO_LENGTH, functions[i].function,
                             (void *)functions[i].data, &function);
        set(env, exports, functions[i].name, function);
    }
    quorumlock_trust_signal_handlers();  // JavaScript handles a signal in a later turn of its loop.
    napi_value contains_libuv;
    napi_get_boolean(env, CONTAINS_LIBUV, &contains_libuv);
    set(env, exports, "containsLibuv", contains_libuv);
    return exports;
}
