/* clang-format off */
/* quorumlock in plain C, for programs and bindings in other languages. C99 or later, or C++.
 *
 *     ql_error error;
 *     ql_service *locks = ql_open("redis://a,redis://b,redis://c", NULL, &error);
 *     if (locks == NULL) return fail(error.message);
 *     ql_ticket *asked = ql_acquire(locks, "orders:42", NULL);
 *     ql_wait(asked, -1);
 *     ql_lock *lock = ql_take_lock(asked);    // NULL: it was not acquired
 *     if (lock == NULL) return fail(ql_message(asked));
 *     ql_ticket_free(asked);
 *     ...
 *     ql_lock_free(lock);                     // releases the lock
 *     ql_service_free(locks);
 *
 * Tickets. Every call that talks to the servers returns at once, with a ticket. Either wait for it
 * with ql_wait(), or pass it to ql_enqueue(): when it is done, ql_next() returns it, and ql_fd()
 * becomes readable. So a program with an event loop needs no other thread. The library never calls
 * your functions. A function that returns a ticket returns NULL only if memory runs out.
 *
 * Ownership. You free what you get: tickets, locks and services, in any order. Texts and structs
 * that a function returns belong to the ticket, lock or service that you asked, and are valid as
 * long as it. Every text is UTF-8 or ASCII and ends with a null byte.
 *
 * Threads. Any thread may call any function. Do not free an object while another thread uses it.
 *
 * Fork. A child process cannot use the services of its parent: every call there returns QL_CLOSED.
 * Open a new service in the child. Freeing the old objects there is possible and changes nothing on
 * the servers.
 *
 * Times are in milliseconds. */
/* clang-format on */
#ifndef QUORUMLOCK_C_H
#define QUORUMLOCK_C_H

#include <stddef.h>
#include <stdint.h>

#ifdef __cplusplus
extern "C" {
#endif

/* If you drop such a result, your code runs without the lock. */
#if defined(__GNUC__)
#define QL_NODISCARD __attribute__((warn_unused_result))
#else
#define QL_NODISCARD
#endif

typedef struct ql_service ql_service; /* The connections to the servers. */
typedef struct ql_ticket ql_ticket;   /* An operation, and later its result. */
typedef struct ql_lock ql_lock;       /* A lock that you hold. */

/* Why an operation failed. The groups say what you can do about it. */
typedef enum ql_code {
    QL_PENDING = -1, /* The operation is not done yet. */
    QL_OK = 0,
    /* Try again later. */
    QL_CONTENDED = 1, /* Another client holds the lock. */
    QL_NO_QUORUM = 2, /* Too few servers replied. ql_report_at() has the cause for each server. */
    QL_TIMED_OUT = 3, /* The wait ended before enough servers had replied. */
    /* Stop the work that the lock protects. */
    QL_NOT_HELD = 4, /* The token does not hold the lock. */
    QL_EXPIRED = 5,  /* The lease ended, or the lock was acquired too late to be useful. */
    QL_LOST = 6,     /* The lock was held and is gone. */
    /* You ended it yourself. */
    QL_CANCELLED = 7,
    QL_CLOSED = 8, /* The service is closed, or this is a forked child process. */
    QL_WOULD_DEADLOCK = 9,
    /* Correct the call or the configuration. */
    QL_INVALID_ARGUMENT = 10,   /* The message names the option and its bounds. */
    QL_UNSUPPORTED = 11,        /* This kind of server cannot do it. */
    QL_REJECTED_BY_SERVER = 12, /* The servers refuse this client: password, permission or role. */
    QL_DUPLICATE_NODE = 13      /* Two URIs name the same server. */
} ql_code;

/* The name of a code: "contended". Never NULL. */
const char *ql_code_name(ql_code code);
/* The version of the library: "0.1.0". */
const char *ql_version(void);

/* ---- the service ---- */

/* A server that restarts may have lost the locks that it had. */
typedef enum ql_restart_guard {
    QL_GUARD_AUTOMATIC = 0, /* It grants none until these have ended, except at a first start. */
    QL_GUARD_STRICT = 1,    /* The same without exceptions. */
    QL_GUARD_OFF = 2        /* It grants at once. */
} ql_restart_guard;

/* What happens to the events of a service. See ql_next_event(). */
typedef enum ql_event_mode {
    QL_EVENTS_PRINT = 0, /* Warnings and the first lost lock go to stderr. The rest is dropped. */
    QL_EVENTS_QUEUE = 1, /* Nothing is printed. ql_next_event() returns the events. */
    QL_EVENTS_DEBUG = 2  /* The same, with a log line for every call and every reply. */
} ql_event_mode;

/* In ql_service_options, 0 selects the default. For a time or a drift_factor of zero, use this. */
#define QL_ZERO INT64_MIN

/* The options of a service. Set `size` to sizeof(ql_service_options), and what you don't need to 0
 * or NULL: that is the default. ServiceOptions in options.h explains each and has the bounds. */
typedef struct ql_service_options {
    size_t size;
    int64_t max_ttl;         /* [60000] The quarantine of a server after its restart. */
    int64_t node_timeout;    /* [by ttl] How long to wait for a server's reply. */
    int64_t connect_timeout; /* [1000] How long the first operations wait for the connections. */
    int64_t min_validity;    /* [0] A lock that is valid for less than this is not acquired. */
    int64_t drain_timeout;   /* [while the servers reply] How long closing may take. */
    int64_t
        fence_retention; /* [a minute] How long servers remember the number of an unused lock. */
    int64_t retry_delay; /* [10] The first pause of a waiting acquire without notifications, */
    int64_t retry_delay_max; /* [200] and the longest one. */
    double drift_factor;     /* [0.01] By how much the speeds of two clocks may differ. */
    size_t max_backlog;      /* [1024] How many commands may wait for the reply of one server. */
    ql_restart_guard restart_guard;
    const char *client_name; /* ["quorumlock"] The connections' name in CLIENT LIST. */
    const char *label;       /* [none] Shown to others, with the host and the pid. */
    ql_event_mode events;
    const char *prefix; /* [none] All keys on the servers begin with it: "app:". */
} ql_service_options;

/* Why ql_open() failed. */
typedef struct ql_error {
    ql_code code;
    char message[1024];
} ql_error;

/* Opens a service over these servers: URIs, separated by commas. NULL or "": those in the
 * environment variable QUORUMLOCK_NODES. Does not wait for the servers. Returns NULL on an error;
 * `error` may be NULL. */
ql_service *ql_open(const char *uris, const ql_service_options *options, ql_error *error);
/* Releases all locks and ends all open operations with QL_CLOSED. The result says on which servers
 * locks may remain until their ttl ends. */
ql_ticket *ql_close(ql_service *service);
/* Closes the service and frees it. Blocks as drain_timeout says. NULL is possible. */
void ql_service_free(ql_service *service);
/* 1 in a forked child process, which must open a service of its own. */
int ql_inherited(const ql_service *service);

/* ---- events and metrics ---- */

typedef enum ql_event_kind {
    QL_EVENT_WARNING = 0,     /* Locks are less safe than they seem. Each text comes once. */
    QL_EVENT_LOST = 1,        /* The lock `name` was lost. */
    QL_EVENT_SERVER_DOWN = 2, /* The server `name` cannot vote. At most once a minute. */
    QL_EVENT_SERVER_UP = 3,   /* It votes again. */
    QL_EVENT_LOG = 4          /* Any other line for your log. */
} ql_event_kind;

typedef enum ql_log_level {
    QL_LOG_DEBUG = 0,
    QL_LOG_INFO = 1,
    QL_LOG_WARNING = 2,
    QL_LOG_ERROR = 3
} ql_log_level;

typedef struct ql_event {
    ql_event_kind kind;
    ql_log_level level;
    char name[4097];
    char message[1024]; /* One line. */
} ql_event;

/* Takes the oldest event and returns 1, or returns 0 if there is none. Does not wait. If `event` is
 * NULL, the event stays in the queue. The queue holds 1024 events. Set ql_service_options.events
 * to use it. */
int ql_next_event(ql_service *service, ql_event *event);
/* Done when ql_next_event() has an event, or with QL_CLOSED after the last one. */
ql_ticket *ql_await_event(ql_service *service);
/* Writes the metrics in the text format of Prometheus. Like snprintf(), it writes at most `size`
 * bytes, and returns the length of the whole text. */
size_t ql_metrics(const ql_service *service, char *text, size_t size);

/* ---- operations ---- */

/* For `renew`: don't extend the lock, although ql_acquire_all() and ql_adopt() do by default. */
#define QL_RENEW_OFF INT32_MIN

/* The options of one acquire. Set `size` to sizeof(ql_acquire_options), and what you don't need to
 * 0: that is the default. */
typedef struct ql_acquire_options {
    size_t size;
    int64_t ttl;         /* [30000] How long the servers keep the lock unless it is extended. */
    int64_t wait;        /* [0] How long to wait while another client holds the lock. */
    int renew;           /* [0] 1: the service extends the lock as long as you hold it. */
    int64_t renew_every; /* [a third of the ttl] The time between two extensions. Implies renew. */
    int64_t max_hold;    /* [forever] Stop extending after this time. Implies renew. */
    int no_fence;        /* [0] 1: don't ask for a fencing token. */
    int slots;           /* [0] More than 0: a semaphore with this many places. */
    int shared;          /* [0] 1: for a reader. Readers share the lock; a writer has it alone. */
    /* Only for ql_once(): */
    const char *run_key; /* [none] Run the job once for each key, such as "2026-03". */
    int again;           /* [0] 1: run the job even if it has already run. */
    /* [0] 1: runs with different keys may overlap. An int would lie in the padding of older
     * programs. */
    int64_t parallel;
    /* [1] For ql_acquire() with `slots`: take this many of them, all or none. The result is one
     * ql_lock, as from ql_acquire_all(). */
    int64_t permits;
} ql_acquire_options;

/* Acquires the lock `resource` (1 .. 4096 bytes). `options` may be NULL. The result is a lock: take
 * it with ql_take_lock(). If you free the ticket before, the acquire is cancelled or the lock is
 * released. */
QL_NODISCARD
ql_ticket *ql_acquire(ql_service *service, const char *resource, const ql_acquire_options *options);
/* Acquires several locks, all or none: 1 .. 100 names, each one once. Callers that name them in
 * another order do not block each other for ever. The result is one ql_lock that stands for all: it
 * is held as long as all of them are. The locks are renewed, because the first must not expire
 * while you wait for the last. With QL_RENEW_OFF the renewal stops once you have them all. */
QL_NODISCARD
ql_ticket *ql_acquire_all(ql_service *service, const char *const *names, size_t count,
                          const ql_acquire_options *options);
/* Makes a lock of what ql_hand_over() returned in another process: take it with ql_take_lock(). It
 * is renewed; with QL_RENEW_OFF it is not. Of `options`, only ttl and those of renewal apply.
 * QL_LOST: it has expired or was released. QL_CONTENDED: another receiver has it. */
QL_NODISCARD
ql_ticket *ql_adopt(ql_service *service, const char *handover, const ql_acquire_options *options);
/* Leader election. Waits until this process leads. The result is a renewed lock: you lead while
 * ql_held() returns 1, and ql_fence() is your term. ql_lock_free() resigns. After ql_lost(), and
 * after the result QL_EXPIRED, call this again. Every other error is final, such as
 * QL_REJECTED_BY_SERVER for a wrong password. A leader that dies is replaced after `ttl`; 0: 10 s.
 */
QL_NODISCARD
ql_ticket *ql_campaign(ql_service *service, const char *name, int64_t ttl);
/* Finds out who leads, without taking part. The result: ql_inspection_of(). Pass its `holder` as
 * `known` to wait for a change, or NULL at first. See observe_leader() in election.h. */
ql_ticket *ql_observe_leader(ql_service *service, const char *name, const char *known);
/* Extends or releases a lock by its token, for example one that another process acquired. */
ql_ticket *ql_extend_token(ql_service *service, const char *resource, const char *token,
                           int64_t ttl);
ql_ticket *ql_release_token(ql_service *service, const char *resource, const char *token);
/* Takes a lock away from its holder, whose token ql_inspect() shows. The holder notices at its next
 * extension. `by` (1 .. 256 bytes) says in the log who did it. */
ql_ticket *ql_break_lock(ql_service *service, const char *resource, const char *token,
                         const char *by);
/* Finds out who holds the lock. Get the result with ql_inspection_of(). The operation fails with
 * QL_NO_QUORUM if no majority of the servers replies. */
ql_ticket *ql_inspect(ql_service *service, const char *resource);
/* The same for a semaphore: the result has `slots_in_use` and `waiting`, but no holder. */
ql_ticket *ql_inspect_slots(ql_service *service, const char *name, int slots);
/* The state of every server. The result: ql_node_at(). */
ql_ticket *ql_nodes(ql_service *service);
/* Replaces the password of the server that ql_nodes() calls `node`, or of all if that is NULL.
 * Locks stay held. QL_INVALID_ARGUMENT names the servers that refuse it, which keep their former
 * one. */
ql_ticket *ql_set_password(ql_service *service, const char *password, const char *node);

/* Runs a job once per `period` on all machines together. The ticket is done when it is your turn,
 * or when the job need not run. Ask ql_must_run(): if it returns 1, run the job, and pass the
 * ticket to ql_end_job(). If not, ask ql_result(). The lock is always renewed.
 *
 * While another machine runs the job, this one waits for up to `options->wait`, to take over if
 * that run fails. The default is 24 h. To not wait at all, set `renew` to 1 and `wait` to 0.
 *
 * The job need not run if a successful run was invoked less than five sixths of a period before
 * this call, or after it. With a `run_key` (1 .. 256 bytes), it need not run if a run with that key
 * has succeeded, and `period` is how long keys are remembered. */
QL_NODISCARD
ql_ticket *ql_once(ql_service *service, const char *job, int64_t period,
                   const ql_acquire_options *options);
int ql_must_run(ql_ticket *once);
/* The lock of a job that must run, for ql_fence(), ql_held() and ql_lost(). Otherwise NULL. Free it
 * with ql_lock_free(), which does not release this kind of lock: ql_end_job() does. */
ql_lock *ql_job_lock(ql_ticket *once);
/* The job has ended. If it did not succeed, the run does not count, and another machine may try.
 * The result of the new ticket is QL_LOST if another machine may have run the job at the same time,
 * and QL_NO_QUORUM if the run could not be recorded. */
ql_ticket *ql_end_job(ql_ticket *once, int succeeded);
/* Reads the last runs of a job. The result: ql_history_of(). */
ql_ticket *ql_job_history(ql_service *service, const char *job);

/* ---- tickets ---- */

/* Waits until the operation is done, for at most `timeout`; less than 0: without a limit. Returns
 * 1 if it is done, whether it succeeded or not. */
int ql_wait(ql_ticket *ticket, int64_t timeout);
/* When the operation is done, ql_next() returns its ticket, once. `tag` is yours: ql_tag(). */
void ql_enqueue(ql_ticket *ticket, void *tag);
/* A ticket that was passed to ql_enqueue() and is done, or NULL. Does not wait. */
ql_ticket *ql_next(ql_service *service);
/* A file descriptor that is readable while ql_next() has a ticket to return. Poll it, and don't
 * read from it or close it. */
int ql_fd(const ql_service *service);
void *ql_tag(const ql_ticket *ticket);
/* A file descriptor that is readable once this ticket is done, for schedulers that wait for one
 * thing at a time. It belongs to the ticket. -1: the process has no descriptors left. */
int ql_ticket_fd(ql_ticket *ticket);
/* Ends an acquire that is not done with QL_CANCELLED. Another thread may be waiting for it. */
void ql_cancel(ql_ticket *ticket);
/* Frees the ticket and its result. If the operation is not done, an acquire is cancelled and
 * undone; any other operation goes on. NULL is possible. */
void ql_ticket_free(ql_ticket *ticket);

/* ---- results. Before the ticket is done they are QL_PENDING, NULL, "" or 0. ---- */

ql_code ql_result(const ql_ticket *ticket);
/* What went wrong, in one line, and one more for each server that was asked. "" if nothing did. */
const char *ql_message(const ql_ticket *ticket);
/* For QL_CONTENDED: the time after which the holder's lease ends unless it is extended. -1: not
 * known. */
int64_t ql_holder_remaining(const ql_ticket *ticket);

/* What one server had to do with a failure. */
typedef struct ql_report {
    const char *node;  /* Its name, without a password. */
    const char *vote;  /* "granted", "refused", "failed" or "unknown". */
    const char *cause; /* One line. */
} ql_report;
/* The report of server `index`, counted from 0. NULL after the last one. */
const ql_report *ql_report_at(const ql_ticket *ticket, size_t index);

/* The lock, which is now yours. NULL if there is none, or if it was taken before. Also if it has
 * ended since the ticket was done: then ql_result() is QL_EXPIRED from now on. */
QL_NODISCARD
ql_lock *ql_take_lock(ql_ticket *ticket);

typedef struct ql_inspection {
    const char *holder; /* The token that a majority of the servers agrees on. "": there is none. */
    const char *held_by; /* Who that is, if the holder has set a label. Otherwise "". */
    int64_t held_for;    /* Since when, by the clocks of both machines. -1: not known. */
    int64_t remaining;   /* When the lock ends unless it is extended. -1: not known, or never. */
    int votes;           /* How many servers have the most frequent token. */
    int waiting;         /* How many services wait for it. -1: not known. */
    int slots_in_use;    /* Of ql_inspect_slots(). Otherwise -1. */
} ql_inspection;
const ql_inspection *ql_inspection_of(const ql_ticket *ticket);

typedef struct ql_node {
    const char *name;
    const char *kind;    /* "redis", "dapr" or "memory". */
    const char *version; /* "": not known. */
    const char *cause;   /* Why it cannot vote. "": it can. */
    int64_t round_trip;  /* In microseconds. -1: not known. */
    int ready;           /* 1: it can vote now. */
} ql_node;
/* Server `index`, counted from 0. NULL after the last one. */
const ql_node *ql_node_at(const ql_ticket *ticket, size_t index);

/* A run of a job that counts now. */
typedef struct ql_run {
    const char *by;     /* "host7, pid 4711" */
    int64_t started;    /* Since 1970, by the clock of that machine. */
    int64_t counts_for; /* For how long from the end of the operation the job need not run again. */
} ql_run;
/* The result of ql_once() if the job need not run, and of ql_end_job() if the run was recorded. */
const ql_run *ql_run_of(const ql_ticket *ticket);

/* One run in the history of a job. */
typedef struct ql_run_record {
    const char *by;      /* "host7, pid 4711" */
    const char *run_key; /* "": it had none. */
    const char *outcome; /* "running", "succeeded", "failed" or "abandoned". */
    int exit_code;       /* -1: it was not a command. */
    int64_t started;     /* Since 1970, by the clock of that machine. */
    int64_t duration;    /* -1: it has not ended, or that is not known. */
} ql_run_record;

typedef struct ql_history {
    const ql_run_record *last_success; /* NULL: there is none. */
    const ql_run_record *last_failure; /* Likewise. */
    int overdue;                       /* 1: the next success should have come by now. */
    int failing;                       /* 1: the last run that has ended did not succeed. */
} ql_history;
const ql_history *ql_history_of(const ql_ticket *ticket);
/* Run `index` of the history, newest first. NULL after the last one. */
const ql_run_record *ql_record_at(const ql_ticket *ticket, size_t index);

/* ---- locks ---- */

/* 1 while you may act as the holder. Reads the clock, so ask before each step that must not happen
 * without the lock. */
int ql_held(const ql_lock *lock);
/* For how long that stays so unless the lock is extended. */
int64_t ql_remaining(const ql_lock *lock);
/* Every new holder gets a larger number than the one before. Readers that hold a lock together may
 * have the same number. 0: there is none. */
uint64_t ql_fence(const ql_lock *lock);
/* Likewise the number of one of the locks of ql_acquire_all(), in the order of the names. The other
 * functions that return a number or a text return that of the first name. */
uint64_t ql_fence_at(const ql_lock *lock, size_t index);
/* With the token another process can extend or release the lock. */
const char *ql_token(const ql_lock *lock);
const char *ql_resource(const ql_lock *lock);
/* The token and the name of each lock of ql_acquire_all(). NULL after the last one. */
const char *ql_token_at(const ql_lock *lock, size_t index);
const char *ql_resource_at(const ql_lock *lock, size_t index);
/* The place in a semaphore: from 0 to slots - 1. -1: this is an ordinary lock. */
int ql_slot(const ql_lock *lock);
/* The slot of each permit, in ascending order. -1 after the last one. */
int ql_slot_at(const ql_lock *lock, size_t index);
/* How many servers are known to hold the lock. */
int ql_votes(const ql_lock *lock);

/* Keeps the lock for `ttl` from now. Never shortens it. QL_LOST: stop your work. */
QL_NODISCARD
ql_ticket *ql_extend(ql_lock *lock, int64_t ttl);
/* Turns a writer's lock into a reader's, and lets no other writer in between. Finish your writes
 * first. Afterwards ql_token() and ql_fence() are the reader's. QL_LOST: stop your work. After
 * QL_NO_QUORUM you still hold the lock, and may try again. */
QL_NODISCARD
ql_ticket *ql_downgrade(ql_lock *lock);
/* Releases the lock. It is not held from now on. QL_NOT_HELD: it was gone before. */
ql_ticket *ql_release(ql_lock *lock);
/* Done with QL_LOST when the lock is lost: at the latest when its time is over by the local clock,
 * even if all servers hang. Done with QL_OK when you release, detach or free it before that. */
ql_ticket *ql_lost(ql_lock *lock);
/* Gives the lock up without releasing it. It ends when its ttl ends, or by its token.
 * QL_GUARD_STRICT refuses this and ql_hand_over() while more than max_ttl is left: ql_held() then
 * stays 1. */
void ql_detach(ql_lock *lock);
/* Detaches the lock, and returns a line of ASCII for ql_adopt(), or NULL if the lock is not held.
 * Nobody renews the lock until it is adopted. Treat the text as a secret. */
const char *ql_hand_over(ql_lock *lock);
/* Releases the lock in the background, and frees it. Does not block. NULL is possible. */
void ql_lock_free(ql_lock *lock);

#ifdef __cplusplus
}
#endif

#endif
