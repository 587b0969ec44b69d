package quorumlock;

import java.time.Duration;

/** The options of a service: {@code new ServiceOptions().label("billing")}. Each method changes this object. */
public final class ServiceOptions {
    final long[] numbers = new long[Native.SERVICE_OPTIONS];
    final byte[][] texts = new byte[Native.SERVICE_OPTIONS][];
    PasswordProvider passwordProvider;

    /** Starts with the defaults. */
    public ServiceOptions() {
        debug(false);
    }

    /** Also logs every call and every reply, at the level DEBUG of the logger "quorumlock". */
    public ServiceOptions debug(boolean debug) {
        numbers[Native.SERVICE_EVENTS] = debug ? Native.QL_EVENTS_DEBUG : Native.QL_EVENTS_QUEUE;
        return this;
    }

    /** Supplies passwords that expire, such as the tokens of a cloud provider. */
    public ServiceOptions passwordProvider(PasswordProvider passwordProvider) {
        this.passwordProvider = Arguments.given("passwordProvider", passwordProvider);
        numbers[Native.SERVICE_PASSWORD_REQUESTS] = 1;
        return this;
    }

    /**
     * For integrations with a framework: the nodeTimeout is copied from the application's other Redis settings. It then limits each
     * request, but does not shorten an outageGrace that you have set.
     */
    public ServiceOptions nodeTimeoutInherited(boolean inherited) {
        numbers[Native.SERVICE_NODE_TIMEOUT_INHERITED] = inherited ? 1 : 0;
        return this;
    }

    // begin generated options

    /**
     * How long a restarted server is quarantined, and how long a holder trusts one reply. A TTL may be longer. Give
     * all clients the same value. Default: 60 s.
     */
    public ServiceOptions maxTtl(Duration maxTtl) {
        numbers[Native.SERVICE_MAX_TTL] = Arguments.time("maxTtl", maxTtl);
        return this;
    }

    /** How long to wait for a server's reply. Default: a twentieth of the TTL. */
    public ServiceOptions nodeTimeout(Duration nodeTimeout) {
        numbers[Native.SERVICE_NODE_TIMEOUT] = Arguments.time("nodeTimeout", nodeTimeout);
        return this;
    }

    /** How long the first operations wait for the connections. Default: 1 s. */
    public ServiceOptions connectTimeout(Duration connectTimeout) {
        numbers[Native.SERVICE_CONNECT_TIMEOUT] = Arguments.time("connectTimeout", connectTimeout);
        return this;
    }

    /** A lock that would be valid for less than this is not acquired. Default: 0 ms. */
    public ServiceOptions minValidity(Duration minValidity) {
        numbers[Native.SERVICE_MIN_VALIDITY] = Arguments.time("minValidity", minValidity);
        return this;
    }

    /** How long closing may take. Default: while the servers reply. */
    public ServiceOptions drainTimeout(Duration drainTimeout) {
        numbers[Native.SERVICE_DRAIN_TIMEOUT] = Arguments.time("drainTimeout", drainTimeout);
        return this;
    }

    /** How long the servers remember the fencing token of an unused lock. Default: a minute. */
    public ServiceOptions fenceRetention(Duration fenceRetention) {
        numbers[Native.SERVICE_FENCE_RETENTION] = Arguments.time("fenceRetention", fenceRetention);
        return this;
    }

    /** The first pause of a waiting acquire if the servers don't notify it. Default: 10 ms. */
    public ServiceOptions retryDelay(Duration retryDelay) {
        numbers[Native.SERVICE_RETRY_DELAY] = Arguments.time("retryDelay", retryDelay);
        return this;
    }

    /** The longest pause of a waiting acquire if the servers don't notify it. Default: 200 ms. */
    public ServiceOptions retryDelayMax(Duration retryDelayMax) {
        numbers[Native.SERVICE_RETRY_DELAY_MAX] = Arguments.time("retryDelayMax", retryDelayMax);
        return this;
    }

    /** By how much the speeds of two clocks may differ. Default: 0.01. */
    public ServiceOptions driftFactor(double driftFactor) {
        numbers[Native.SERVICE_DRIFT_FACTOR] = Double.doubleToLongBits(driftFactor == 0 ? Native.QL_ZERO : driftFactor);
        return this;
    }

    /** How many commands may wait for the reply of one server. Default: 1024. */
    public ServiceOptions maxBacklog(int maxBacklog) {
        numbers[Native.SERVICE_MAX_BACKLOG] = maxBacklog == 0 ? Native.QL_ZERO : maxBacklog;
        return this;
    }

    /**
     * A server that restarts or fails over may have lost its locks, so it grants no new ones until these have
     * expired. "automatic" does that if any client can know of the event. "strict" also makes a server wait that
     * seems new. With "off", every server grants locks at once, which can give two holders. Default: automatic.
     */
    public ServiceOptions restartGuard(RestartGuard restartGuard) {
        numbers[Native.SERVICE_RESTART_GUARD] = Arguments.given("restartGuard", restartGuard).ordinal();
        return this;
    }

    /** The name of the connections in CLIENT LIST. Default: "quorumlock". */
    public ServiceOptions clientName(String clientName) {
        texts[Native.SERVICE_CLIENT_NAME] = Arguments.text("clientName", clientName);
        return this;
    }

    /** Others see who holds a lock: this text, the host and the process id. Default: none. */
    public ServiceOptions label(String label) {
        texts[Native.SERVICE_LABEL] = Arguments.text("label", label);
        return this;
    }

    /**
     * All keys on the servers begin with it, such as "app:". Clients that share locks need the same prefix. Default:
     * none.
     */
    public ServiceOptions prefix(String prefix) {
        texts[Native.SERVICE_PREFIX] = Arguments.text("prefix", prefix);
        return this;
    }

    /**
     * How long calls keep trying after an outage of the servers has begun. With more than the default, they also
     * wait for servers that are down when the service opens. Default: 5 s.
     */
    public ServiceOptions outageGrace(Duration outageGrace) {
        numbers[Native.SERVICE_OUTAGE_GRACE] = Arguments.time("outageGrace", outageGrace);
        return this;
    }
    // end generated options
}
