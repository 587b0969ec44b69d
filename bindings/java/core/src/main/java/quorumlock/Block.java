package quorumlock;

import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Function;

/** Scopes a lock to a stage. The caller sees none of the stages in between, so its timeouts cannot skip the release. */
final class Block {
    private Block() {}

    static <T> CompletableFuture<T> run(CompletableFuture<LockHandle> acquired, Function<LockHandle, ? extends CompletionStage<T>> work) {
        CompletableFuture<T> result = new CompletableFuture<>();
        result.whenComplete((value, error) -> acquired.cancel(false));
        acquired.whenComplete((lock, refused) -> {
            if (refused != null) {
                result.completeExceptionally(refused);
            } else if (result.isDone()) {
                lock.free();
            } else {
                begin(lock, work).whenComplete((value, failure) -> lock.closeAsync().whenComplete((nothing, lost) -> {
                    Throwable error = failure != null ? failure : lost;
                    if (error == null) {
                        result.complete(value);
                    } else {
                        result.completeExceptionally(error);
                    }
                }));
            }
        });
        return result;
    }

    private static <T> CompletionStage<T> begin(LockHandle lock, Function<LockHandle, ? extends CompletionStage<T>> work) {
        try {
            lock.beginWork();
            return Objects.requireNonNull(work.apply(lock), "work returned null instead of a stage");
        } catch (Exception | Error failure) {
            return CompletableFuture.failedFuture(failure);
        }
    }
}
