package quorumlock;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.IOException;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.time.Duration;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.FutureTask;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Supplier;
import java.util.regex.Pattern;

/** Does the steps of one scenario. */
final class Player implements AutoCloseable {
    Throwable lastError;

    private final Servers servers;
    private final boolean async;
    private final List<LockService> services = new ArrayList<>();
    private final Map<String, LockHandle> locks = new HashMap<>();
    private final Map<String, Candidate> candidates = new HashMap<>();
    private final Map<Integer, ExecutorService> owners = new HashMap<>();
    private final Map<String, Work> works = new HashMap<>();
    private LockService service;

    Player(Servers servers, boolean async) {
        this.servers = servers;
        this.async = async;
    }

    private record Work(CompletableFuture<Void> mayEnd, Future<?> result) {}

    private static final class Candidate implements Election.Listener {
        final BlockingQueue<String> events = new LinkedBlockingQueue<>();
        final AtomicLong lastTerm = new AtomicLong();
        final AtomicInteger terms = new AtomicInteger();
        Election election;

        @Override
        public void elected(Election same, long term) {
            events.add(term > lastTerm.getAndSet(term) ? "elected" : "a term that did not grow");
        }

        @Override
        public void lost() {
            events.add("lost");
        }

        @Override
        public void failed(Throwable error) {
            events.add(code(error));
        }
    }

    private static String code(Throwable error) {
        if (error instanceof ExecutionException || error instanceof CompletionException || error instanceof InvocationTargetException) {
            return code(error.getCause());
        } else if (error instanceof LockException failure) {
            return failure.code().name().toLowerCase(Locale.ROOT);
        } else if (error instanceof IllegalArgumentException) {
            return "invalid_argument";
        } else if (error instanceof IllegalMonitorStateException) {
            return "not_held";
        } else if (error instanceof CancellationException || error instanceof InterruptedException) {
            return "cancelled";
        }
        throw new AssertionError(error);
    }

    Object outcome(JsonNode step) {
        try {
            return Objects.requireNonNullElse(play(step, step.path("name").asText(), locks.get(step.path("lock").asText())), "ok");
        } catch (Exception error) {
            lastError = error;
            if (step.has("argument")) {
                assertThat(error).hasMessageContaining(camel(step.get("argument").asText()));
            }
            return code(error);
        }
    }

    private Object play(JsonNode step, String name, LockHandle lock) throws Exception {
        Candidate candidate = candidates.get(step.path("election").asText());
        switch (step.get("do").asText()) {
            case "freeze", "resume", "kill", "set", "delete", "password" -> onServers(step);
            case "sleep" -> Thread.sleep(step.get("ms").asLong());
            case "open" -> open(step);
            case "close" -> service.close();
            case "close_now" -> service.closeNow();
            case "acquire" -> locks.put(step.path("as").asText(), acquire(step));
            case "adopt" -> locks.put(step.get("as").asText(), service.adopt(lock.handOver(), options(step)));
            case "fences" -> assertThat(lock.fences()).hasSize(step.get("count").asInt()).doesNotContain(0L);
            case "extend" -> either(() -> lock.extend(time(step, "ttl")), () -> lock.extendAsync(time(step, "ttl")));
            case "downgrade" -> either(lock::downgrade, lock::downgradeAsync);
            case "release" -> either(lock::release, lock::releaseAsync);
            case "release_after" -> either(() -> lock.releaseAfter(time(step, "delay")), () -> lock.releaseAfterAsync(time(step, "delay")));
            case "end" -> either(lock::close, lock::closeAsync);
            case "detach" -> lock.detach();
            case "lost" -> lock.lost().get(step.get("within").asLong(), TimeUnit.MILLISECONDS);
            case "grows" -> assertThat(step.get("locks").valueStream().map(each -> locks.get(each.asText()).fence()).toList())
                    .isSorted().doesNotHaveDuplicates();
            case "inspect" -> assertThat(service.inspect(name).holder())
                    .isEqualTo(Optional.ofNullable(locks.get(step.get("holder").asText())).map(LockHandle::token));
            case "label" -> assertThat((step.has("of_leader") ? service.observeLeader(name, null) : service.inspect(name)).label())
                    .isEqualTo(Optional.ofNullable(step.get("is").textValue()));
            case "expires" -> assertThat(service.inspect(name).remaining().orElseThrow().toMillis())
                    .isBetween(step.get("between").get(0).asLong(), step.get("between").get(1).asLong());
            case "token" -> service.release(name, lock.token());
            case "extend_token" -> service.extend(name, lock.token(), time(step, "ttl"));
            case "break" -> service.breakLock(name, lock.token(), step.get("by").asText());
            case "set_password" -> service.setPassword(step.get("value").asText());
            case "elect" -> elect(step, name);
            case "work" -> work(step, name);
            case "finish" -> {
                Work work = works.get(step.get("work").asText());
                work.mayEnd().complete(null);
                work.result().get();
            }
            case "resign" -> candidate.election.close();
            case "metric" -> Servers.until(() -> service.metrics().stream().filter(metric -> metric.name().equals(name))
                    .flatMap(metric -> metric.series().stream()).mapToDouble(Metric.Series::value).sum() >= step.get("least").asInt());
            default -> {
                return ask(step, name, lock, candidate);
            }
        }
        return null;
    }

    private Object ask(JsonNode step, String name, LockHandle lock, Candidate candidate) throws Exception {
        return switch (step.get("do").asText()) {
            case "held" -> lock.isHeld();
            case "slots" -> lock.slots();
            case "usage" -> {
                Inspection seen = service.inspect(name, step.get("slots").asInt());
                yield List.of(seen.slotsInUse().orElseThrow(), seen.waiting().orElseThrow());
            }
            case "once" -> once(step);
            case "history" -> service.jobHistory(step.get("job").asText()).runs().stream().map(JobHistory.Entry::outcome).toList();
            case "leads" -> candidate.election.awaitLeadership(time(step, "within")) ? "yes" : "no";
            case "event" -> Objects.requireNonNullElse(candidate.events.poll(step.get("within").asLong(), TimeUnit.MILLISECONDS), "none");
            case "terms" -> {
                Servers.until(() -> candidate.terms.get() >= step.get("expect").asInt());
                yield candidate.terms.get();
            }
            case "leader" -> service.observeLeader(name, null).holder().isPresent();
            case "nodes" -> {
                Servers.until(() -> service.nodes().stream().filter(Node::ready).count() == step.get("expect").asInt());
                yield step.get("expect");
            }
            case "enter", "leave" -> owners.computeIfAbsent(step.get("owner").asInt(), owner -> Executors.newSingleThreadExecutor())
                    .submit(() -> onMutex(step, service.mutex(name, options(step)))).get();
            default -> throw new AssertionError("unknown step " + step);
        };
    }

    private void onServers(JsonNode step) throws Exception {
        for (JsonNode each : step.get("servers")) {
            int server = each.asInt();
            String key = step.path("key").asText();
            switch (step.get("do").asText()) {
                case "freeze" -> servers.signal("STOP", server);
                case "resume" -> servers.signal("CONT", server);
                case "kill" -> servers.signal("KILL", server);
                case "set" -> servers.command(server, "SET", key, step.get("value").asText(), "PX", step.get("ttl").asText());
                case "delete" -> servers.command(server, "DEL", key);
                default -> servers.command(server, "CONFIG", "SET", "requirepass", step.get("value").asText());
            }
        }
    }

    void open(JsonNode step) throws Exception {
        service = LockService.open(step.path("uris").asText(servers.uris()), filled(new ServiceOptions(), step.path("options")));
        services.add(service);
    }

    private LockHandle acquire(JsonNode step) throws Exception {
        List<String> names = step.get("name").valueStream().map(JsonNode::asText).toList();
        boolean several = step.get("name").isArray();
        String name = step.get("name").asText();
        Duration wait = time(step, "wait");
        LockOptions options = step.has("renew") ? options(step).renew(step.get("renew").asBoolean()) : options(step);
        if (async) {
            CompletableFuture<LockHandle> lock =
                    several ? service.acquireAllAsync(names, wait, options) : service.acquireAsync(name, wait, options);
            cancelLater(step, () -> lock.cancel(false));
            return lock.get();
        }
        cancelLater(step, Thread.currentThread()::interrupt);
        return several ? service.acquireAll(names, wait, options) : service.acquire(name, wait, options);
    }

    private static void cancelLater(JsonNode step, Runnable cancel) {
        if (step.has("cancel_after")) {
            CompletableFuture.delayedExecutor(step.get("cancel_after").asLong(), TimeUnit.MILLISECONDS).execute(cancel);
        }
    }

    private void either(Runnable blocking, Supplier<CompletableFuture<Void>> future) throws Exception {
        if (async) {
            future.get().get();
        } else {
            blocking.run();
        }
    }

    private void elect(JsonNode step, String name) {
        Candidate candidate = new Candidate();
        Election.Listener listener = !step.has("fails") ? candidate : (election, term) -> {
            if (candidate.terms.incrementAndGet() <= step.get("fails").asInt()) {
                throw new IOException("the database is away");
            }
        };
        candidate.election = step.has("ttl") ? service.elect(name, time(step, "ttl"), listener) : service.elect(name, listener);
        candidates.put(step.get("as").asText(), candidate);
    }

    private void work(JsonNode step, String name) throws Exception {
        LockService own = service;
        CompletableFuture<Void> began = new CompletableFuture<>();
        CompletableFuture<Void> mayEnd = new CompletableFuture<>();
        Runnable work = () -> {
            began.complete(null);
            mayEnd.join();
        };
        FutureTask<Void> result = new FutureTask<>(() -> {
            switch (step.get("kind").asText()) {
                case "block" -> block(own, name, options(step), work);
                case "job" -> own.once(name, Duration.ofHours(1), filled(new JobOptions(), step), lock -> work.run());
                case "term" -> {
                    Election election = own.elect(name, time(step, "ttl"), (same, term) -> work.run());
                    mayEnd.join();
                    election.close();
                }
                default -> {
                    own.mutex(name, options(step)).lock();
                    work.run();
                    own.mutex(name).unlock();
                }
            }
            return null;
        });
        works.put(step.get("as").asText(), new Work(mayEnd, result));
        new Thread(result).start();
        began.get(Servers.LONG.toSeconds(), TimeUnit.SECONDS);
    }

    private void block(LockService own, String name, LockOptions options, Runnable work) throws Exception {
        if (async) {
            own.withLockAsync(name, Servers.LONG, options, lock -> CompletableFuture.runAsync(work, task -> new Thread(task).start()))
                    .get();
            return;
        }
        try (LockHandle lock = own.acquire(name, Servers.LONG, options)) {
            lock.beginWork();
            work.run();
        }
    }

    private String once(JsonNode step) throws Exception {
        try {
            return service.once(step.get("job").asText(), time(step, "period"), filled(new JobOptions(), step), lock -> {
                assertThat(lock.isHeld()).isTrue();
                if (step.has("label")) {
                    assertThat(service.inspect(lock.name()).label()).contains(step.get("label").asText());
                }
                if (!step.get("succeeds").asBoolean()) {
                    throw new IOException();
                }
            }).ran() ? "ran" : "skipped";
        } catch (IOException own) {
            return "ran";
        }
    }

    private static String onMutex(JsonNode step, Mutex mutex) throws InterruptedException {
        if (step.get("do").asText().equals("leave")) {
            mutex.unlock();
        } else if (step.path("expect").asText().equals("would_deadlock")) {
            mutex.lock(); // tryLock() only returns false.
        } else if (!mutex.tryLock(step.path("wait").asLong(), TimeUnit.MILLISECONDS)) {
            return "contended";
        }
        return "ok";
    }

    private static LockOptions options(JsonNode step) throws Exception {
        return filled(new LockOptions(), step);
    }

    /** Calls the setter of each option that the step has. */
    private static <T> T filled(T options, JsonNode step) throws Exception {
        for (Map.Entry<String, JsonNode> given : step.properties()) {
            for (Method setter : options.getClass().getMethods()) {
                if (setter.getName().equals(camel(given.getKey())) && setter.getReturnType() == options.getClass()) {
                    JsonNode value = given.getValue();
                    setter.invoke(options, switch (setter.getParameterTypes()[0].getSimpleName()) {
                        case "Duration" -> time(step, given.getKey());
                        case "RestartGuard" -> RestartGuard.valueOf(value.asText().toUpperCase(Locale.ROOT));
                        default -> new ObjectMapper().treeToValue(value, setter.getParameterTypes()[0]);
                    });
                }
            }
        }
        return options;
    }

    private static String camel(String name) {
        return Pattern.compile("_(.)").matcher(name).replaceAll(found -> found.group(1).toUpperCase(Locale.ROOT));
    }

    private static Duration time(JsonNode step, String key) {
        if (step.path(key).asText().equals("forever")) {
            return ChronoUnit.FOREVER.getDuration();
        }
        return Duration.ofNanos(Math.round(step.path(key).asDouble() * 1e6));
    }

    @Override
    public void close() {
        works.values().forEach(work -> work.mayEnd().complete(null));
        owners.values().forEach(ExecutorService::shutdownNow);
        services.forEach(LockService::closeNow);
    }
}
