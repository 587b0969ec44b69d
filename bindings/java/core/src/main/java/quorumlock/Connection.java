package quorumlock;

import java.lang.System.Logger.Level;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.LongFunction;

/** The native service, and the threads that serve it: its log and its password requests. */
final class Connection {
    static final System.Logger LOG = System.getLogger("quorumlock");
    private static final List<Level> LEVELS = List.of(Level.DEBUG, Level.INFO, Level.WARNING, Level.ERROR);
    private static final Duration PATIENCE = Duration.ofSeconds(1);

    final Tickets tickets;
    /** Has the holds of all mutexes. */
    final Pointer table;
    final Pointer service;
    /** For each hold of a mutex whose loss somebody has asked for. */
    final Map<Object, LossWatch> watches = new ConcurrentHashMap<>();
    final Set<Election> elections = ConcurrentHashMap.newKeySet();
    /** The ticket of ql_await_closed(). */
    private final Pointer workEnded;
    private final CompletableFuture<Void> freed;

    Connection(byte[] uris, ServiceOptions options) {
        NativeLibrary.load();
        long address = Native.qlOpen(uris, options.numbers, options.texts);
        service = new Pointer(address);
        table = new Pointer(Native.qlTableNew(address));
        workEnded = new Pointer(Native.qlAwaitClosed(address));
        tickets = new Tickets(address);
        CompletableFuture<Void> logged = follow("quorumlock-log", Native::qlAwaitEvent, this::logEvents);
        freed = tickets.finished.thenRun(() -> free(logged));
        PasswordProvider provider = options.passwordProvider;
        if (provider != null) {
            follow("quorumlock-passwords", Native::qlAwaitPasswordRequest, () -> requestPassword(provider));
        }
    }

    void close(LongFunction<Long> how) {
        Long ticket = service.use(how, null);
        try {
            if (ticket != null) {
                tickets.await(ticket, Results::check);
            }
        } catch (LockException some) {
            LOG.log(Level.WARNING, some.getMessage());
        }
        awaitThreads();
    }

    void shutdown(long timeout) {
        Long ticket = service.use(it -> Native.qlShutdown(it, timeout), null);
        if (ticket != null) {
            tickets.await(ticket, Results::check);
        }
        awaitThreads();
    }

    /** Waits for those that no running work keeps alive. */
    private void awaitThreads() {
        Tickets.awaitUpTo(PATIENCE, CompletableFuture.allOf(
                elections.stream().map(Election::resignedIfIdle).toArray(CompletableFuture<?>[]::new)));
        if (workEnded.use(Native::qlResult, Native.QL_OK) != Native.QL_PENDING) {
            freed.join();
        }
    }

    private void free(CompletableFuture<Void> logged) {
        Tickets.awaitUpTo(PATIENCE, logged); // A logger that blocks misses the last events.
        workEnded.end(Native::qlTicketFree);
        table.end(Native::qlTableFree);
        service.end(Native::qlServiceFree);
    }

    private CompletableFuture<Void> follow(String name, LongFunction<Long> next, Runnable handle) {
        return Tickets.start(name, () -> {
            Long ticket = service.use(next, null);
            while (ticket != null && tickets.await(ticket, Native::qlResult) == Native.QL_OK) {
                handle.run();
                ticket = service.use(next, null);
            }
        });
    }

    private void logEvents() {
        Native.Event[] event = new Native.Event[1];
        while (service.use(it -> Native.qlNextEvent(it, event), 0) == 1) {
            LOG.log(LEVELS.get(event[0].level()), event[0].message());
        }
    }

    private void requestPassword(PasswordProvider provider) {
        long request = service.use(Native::qlNextPasswordRequest, 0L);
        if (request == 0) {
            return;
        }
        tickets.execute(() -> {
            try {
                Native.qlSupplyPassword(request, Arguments.text("password", provider.password(Native.qlPasswordNode(request))));
            } catch (Exception | Error failure) {
                // Its message may contain a secret.
                Native.qlFailPassword(request, failure.getClass().getName().getBytes(StandardCharsets.UTF_8));
            }
        });
    }
}
