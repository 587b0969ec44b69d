package quorumlock;

import java.lang.ref.Reference;
import java.lang.ref.WeakReference;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;

/**
 * The futures of lost() for one lock. Each caller gets its own, which it may cancel. They share one ticket, and a future that nobody
 * keeps or depends on is garbage. So a loop may ask in every turn.
 */
final class LossWatch {
    private static final int BATCH = 256;

    private final Tickets tickets;
    /** Each future keeps its batch alive. A weak reference to each one would take as much memory as the futures. */
    private final List<Reference<List<Loss>>> batches = new ArrayList<>();
    private List<Loss> batch = new ArrayList<>();
    /** The futures that may have stages. */
    private final Set<Loss> kept = new HashSet<>();
    /** Those that were in use during this batch. Their stages may not be attached yet. */
    private final Set<Loss> recent = new HashSet<>();
    private Boolean lost;

    LossWatch(Tickets tickets) {
        this.tickets = tickets;
    }

    /** Follows a ticket of ql_lost(), or 0 if the lock was given up. `ended` runs in any case. */
    LossWatch follow(long ticket, Runnable ended) {
        if (ticket == 0) {
            end(false);
            return this;
        }
        tickets.async(() -> ticket, done -> {
            ended.run();
            end(Native.qlResult(done) != Native.QL_OK);
            return null;
        });
        return this;
    }

    synchronized CompletableFuture<Void> future() {
        if (lost != null) {
            return new Loss(List.of()).end(lost);
        }
        if (batch.size() == BATCH) {
            kept.removeIf(loss -> loss.isDone() || loss.getNumberOfDependents() == 0);
            kept.addAll(recent);
            kept.addAll(batch);
            recent.clear();
            batches.removeIf(each -> each.refersTo(null));
            batches.add(new WeakReference<>(batch));
            batch = new ArrayList<>();
        }
        Loss loss = new Loss(batch);
        batch.add(loss);
        return loss;
    }

    private synchronized void keep(Loss loss) {
        if (lost == null) {
            recent.add(loss);
        }
    }

    private void end(boolean isLost) {
        List<Loss> all;
        synchronized (this) {
            lost = isLost;
            all = batch;
            batches.stream().map(Reference::get).filter(Objects::nonNull).forEach(all::addAll);
            batch = List.of();
            batches.clear();
            kept.clear();
            recent.clear();
        }
        for (Loss loss : all) {
            if (loss.getNumberOfDependents() == 0) {
                loss.end(isLost);
            } else if (!loss.isDone()) {
                tickets.execute(() -> loss.end(isLost)); // A callback that blocks must not delay the others.
            }
        }
    }

    private final class Loss extends CompletableFuture<Void> {
        @SuppressWarnings("unused") // It keeps the batch alive.
        private final List<Loss> own;

        Loss(List<Loss> own) {
            this.own = own;
        }

        Loss end(boolean isLost) {
            if (isLost) {
                complete(null);
            } else {
                cancel(false);
            }
            return this;
        }

        /** The common pool may be starved by the very work that must stop. */
        @Override
        public Executor defaultExecutor() {
            return tickets::execute;
        }

        @Override
        public <U> CompletableFuture<U> newIncompleteFuture() {
            keep(this);
            return new CompletableFuture<>();
        }

        @Override
        public CompletableFuture<Void> toCompletableFuture() {
            keep(this);
            return this;
        }
    }
}
