import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import quorumlock.LockException;
import quorumlock.LockHandle;
import quorumlock.LockService;

/** What a program of version 0.9.0 relies on when it shuts down and exits. */
public class Released09 {
    private static final Duration LONG = Duration.ofMinutes(1);

    public static void main(String[] arguments) throws Exception {
        LockService locks = LockService.open();
        LockHandle work = locks.acquire("work", LONG);
        CompletableFuture<Void> shutdown = CompletableFuture.runAsync(() -> locks.shutdown(LONG));
        try {
            while (true) {
                locks.acquire("next", LONG).close();
            }
        } catch (LockException refused) {
            System.out.println("held " + work.isHeld() + ", shut down " + shutdown.isDone());
        }
        work.close();
        shutdown.join();

        LockService exiting = LockService.open();
        exiting.acquire("open", LONG);
        exiting.acquire("kept", LONG).keepAtExit(LONG);
    }
}
