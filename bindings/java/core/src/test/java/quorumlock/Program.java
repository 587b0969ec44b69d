package quorumlock;

import java.lang.ref.Reference;
import java.lang.ref.WeakReference;
import java.net.URL;
import java.net.URLClassLoader;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.Stream;

/** What JvmTest runs in a JVM of its own. It uses nothing but the JDK and the library. */
public final class Program {
    private static final Duration LONG = Duration.ofSeconds(200);

    private Program() {}

    public static void main(String[] arguments) throws Exception {
        String uris = arguments[1];
        switch (arguments[0]) {
            case "use" -> use(uris);
            case "leader" -> exitAsLeader(open(uris));
            case "unload" -> unload(uris);
            case "virtual" -> waitOnVirtualThreads(open(uris));
            case "twice" -> {
                for (int i = 0; i < 2; i++) {
                    try {
                        open(uris);
                    } catch (UnsatisfiedLinkError error) {
                        System.out.println(error.getMessage());
                    }
                }
            }
            default -> exitUnderLoad(open(uris), arguments[0]);
        }
    }

    private static LockService open(String uris) {
        return connected(LockService.open(uris));
    }

    /** On a busy machine, a first call that does not wait may come before the connections. */
    static LockService connected(LockService locks) {
        locks.acquireAsync("connect", LONG, new LockOptions().shared(true)).join().close();
        return locks;
    }

    public static void use(String uris) throws Exception {
        LockService locks = open(uris);
        Mutex mutex = locks.mutex("m");
        try (locks; LockHandle lock = locks.acquireAsync("a", LONG).get()) {
            lock.lost();
            mutex.lock();
            locks.elect("e", (election, term) -> Thread.sleep(LONG.toMillis())).awaitLeadership(LONG);
        }
        mutex.unlock();
    }

    private static void unload(String uris) throws Exception {
        for (int i = 0; i < 3; i++) {
            Reference<ClassLoader> loader = deploy(uris);
            while (loader.get() != null) {
                System.gc();
                Thread.sleep(50);
            }
        }
        System.out.println("unloaded");
    }

    private static Reference<ClassLoader> deploy(String uris) throws Exception {
        URL[] path = Stream.of(Program.class, LockService.class).map(type -> type.getProtectionDomain().getCodeSource().getLocation())
                .toArray(URL[]::new);
        try (URLClassLoader loader = new URLClassLoader(path, ClassLoader.getPlatformClassLoader())) {
            loader.loadClass(Program.class.getName()).getMethod("use", String.class).invoke(null, uris);
            return new WeakReference<>(loader);
        }
    }

    /** There is one carrier. If a waiter pinned it, the others would never start. */
    private static void waitOnVirtualThreads(LockService locks) throws Exception {
        ExecutorService virtual = (ExecutorService) Executors.class.getMethod("newVirtualThreadPerTaskExecutor").invoke(null);
        LockHandle holder = locks.acquire("m", LONG);
        CountDownLatch started = new CountDownLatch(10_000);
        int[] turns = {0};
        List<Future<?>> waiters = Stream.<Future<?>>generate(() -> virtual.submit(() -> {
            started.countDown();
            locks.mutex("m").lockInterruptibly();
            turns[0]++;
            locks.mutex("m").unlock();
            return null;
        })).limit(10_000).toList();
        started.await();
        // More turns would only take time.
        waiters.subList(300, 10_000).forEach(waiter -> waiter.cancel(true));
        virtual.submit(holder::close).get();
        virtual.shutdown();
        virtual.awaitTermination(LONG.toSeconds(), TimeUnit.SECONDS);
        System.out.println(turns[0] + " turns");
    }

    private static void exitAsLeader(LockService locks) throws Exception {
        locks.elect("e", (election, term) -> {
            Runtime.getRuntime().addShutdownHook(new Thread(election::close));
            System.exit(3);
        });
        Thread.sleep(LONG.toMillis());
    }

    private static void exitUnderLoad(LockService locks, String how) throws Exception {
        LockHandle lock = locks.acquire("held", LONG, new LockOptions().ttl(Duration.ofMinutes(10)));
        locks.acquire("kept", LONG).releaseAfter(Duration.ofMinutes(10));
        locks.acquire("claimed", LONG, new LockOptions().ttl(Duration.ofMinutes(10)).renew(false)).keepUntilExpiry();
        Runtime.getRuntime().addShutdownHook(new Thread(() -> {
            LockSupport.parkNanos(200_000_000);
            System.out.println("held in the hook: " + lock.isHeld());
        }));
        CountDownLatch busy = new CountDownLatch(200);
        for (int i = 0; i < 8; i++) {
            Mutex mutex = locks.mutex("load" + i % 4);
            Thread thread = new Thread(() -> {
                while (true) {
                    mutex.lock();
                    locks.tryAcquireAsync("other").thenAccept(other -> other.ifPresent(LockHandle::close));
                    mutex.unlock();
                    busy.countDown();
                }
            });
            thread.setDaemon(true);
            thread.start();
        }
        busy.await();
        if (how.equals("exit")) {
            System.exit(3);
        } else if (how.equals("signal")) {
            new ProcessBuilder("sh", "-c", "kill " + ProcessHandle.current().pid()).start();
            Thread.sleep(LONG.toMillis());
        }
    }
}
