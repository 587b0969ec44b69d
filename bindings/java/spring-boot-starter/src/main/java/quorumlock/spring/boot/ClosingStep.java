package quorumlock.spring.boot;

import org.springframework.context.ApplicationContext;
import org.springframework.context.ApplicationListener;
import org.springframework.context.SmartLifecycle;
import org.springframework.context.event.ContextClosedEvent;

/** Runs in one phase while the context closes. A context that is only stopped or paused may start again, so then it does nothing. */
final class ClosingStep implements SmartLifecycle, ApplicationListener<ContextClosedEvent> {
    /** After the web server and message listeners have finished their work, and before Spring waits for its executors. */
    static final int BEFORE_EXECUTORS = Integer.MAX_VALUE / 2 + 1;
    /** After the sources of work have stopped. Connection factories, such as Lettuce's, stop in phase 0 or later. */
    static final int BEFORE_CONNECTIONS = 1;

    private final ApplicationContext context;
    private final int phase;
    private final Runnable step;
    private volatile boolean isDue;

    ClosingStep(ApplicationContext context, int phase, Runnable step) {
        this.context = context;
        this.phase = phase;
        this.step = step;
    }

    @Override
    public void onApplicationEvent(ContextClosedEvent event) {
        if (event.getApplicationContext() == context) { // A child's events arrive here too.
            isDue = true;
        }
    }

    /** Overrides the method of Spring 6.1. On another thread, the event could arrive after the phase. */
    public boolean supportsAsyncExecution() {
        return false;
    }

    @Override
    public int getPhase() {
        return phase;
    }

    /** Spring stops only what is running. */
    @Override
    public boolean isRunning() {
        return isDue;
    }

    @Override
    public void start() {}

    @Override
    public void stop() {
        isDue = false;
        step.run();
    }
}
