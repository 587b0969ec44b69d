package quorumlock.spring.boot;

import java.time.Duration;
import java.util.List;
import java.util.Optional;
import org.springframework.boot.context.properties.ConfigurationProperties;
import quorumlock.RestartGuard;
import quorumlock.ServiceOptions;

/** The properties that begin with "quorumlock". */
@ConfigurationProperties("quorumlock")
public class QuorumlockProperties {
    /** Whether the starter adds its beans. */
    private boolean enabled = true;

    /** The URIs of the servers. The environment variable QUORUMLOCK_NODES sets them too. */
    private List<String> nodes = List.of();

    /** Whether to use the server of "spring.data.redis.*", with its SSL bundle, unless the nodes are set. It has one vote. */
    private boolean useSpringDataRedis;

    /** The database of the locks on the server of "spring.data.redis.*". By default it is that of Spring Data. */
    private Integer springDataDatabase;

    /** Whether ShedLock's LockProvider renews a lock for as long as its task runs. */
    private boolean shedlockRenew;

    /** What ShedLock's LockProvider puts before each name. */
    private String shedlockPrefix = "job-lock:default:";

    /** How long a dead process keeps the locks of the LockRegistry, and so its leadership. Default: 30 s. */
    private Duration registryTtl;

    /** How long a shutdown waits for held locks: once before Spring destroys any bean, and once after. */
    private Duration shutdownTimeout = Duration.ZERO;

    public boolean isEnabled() {
        return enabled;
    }

    public void setEnabled(boolean enabled) {
        this.enabled = enabled;
    }

    public List<String> getNodes() {
        return nodes;
    }

    public void setNodes(List<String> nodes) {
        this.nodes = nodes;
    }

    public boolean isUseSpringDataRedis() {
        return useSpringDataRedis;
    }

    public void setUseSpringDataRedis(boolean useSpringDataRedis) {
        this.useSpringDataRedis = useSpringDataRedis;
    }

    public Integer getSpringDataDatabase() {
        return springDataDatabase;
    }

    public void setSpringDataDatabase(Integer springDataDatabase) {
        this.springDataDatabase = springDataDatabase;
    }

    public boolean isShedlockRenew() {
        return shedlockRenew;
    }

    public void setShedlockRenew(boolean shedlockRenew) {
        this.shedlockRenew = shedlockRenew;
    }

    public String getShedlockPrefix() {
        return shedlockPrefix;
    }

    public void setShedlockPrefix(String shedlockPrefix) {
        this.shedlockPrefix = shedlockPrefix;
    }

    public Duration getRegistryTtl() {
        return registryTtl;
    }

    public void setRegistryTtl(Duration registryTtl) {
        this.registryTtl = registryTtl;
    }

    public Duration getShutdownTimeout() {
        return shutdownTimeout;
    }

    public void setShutdownTimeout(Duration shutdownTimeout) {
        this.shutdownTimeout = shutdownTimeout;
    }

    // begin generated options

    /**
     * How long a restarted server is quarantined, and how long a holder trusts one reply. A TTL may be longer. Give
     * all clients the same value. Default: 60 s.
     */
    private Duration maxTtl;

    public Duration getMaxTtl() {
        return maxTtl;
    }

    public void setMaxTtl(Duration maxTtl) {
        this.maxTtl = maxTtl;
    }

    /** How long to wait for a server's reply. Default: a twentieth of the TTL. */
    private Duration nodeTimeout;

    public Duration getNodeTimeout() {
        return nodeTimeout;
    }

    public void setNodeTimeout(Duration nodeTimeout) {
        this.nodeTimeout = nodeTimeout;
    }

    /** How long the first operations wait for the connections. Default: 1 s. */
    private Duration connectTimeout;

    public Duration getConnectTimeout() {
        return connectTimeout;
    }

    public void setConnectTimeout(Duration connectTimeout) {
        this.connectTimeout = connectTimeout;
    }

    /** A lock that would be valid for less than this is not acquired. Default: 0 ms. */
    private Duration minValidity;

    public Duration getMinValidity() {
        return minValidity;
    }

    public void setMinValidity(Duration minValidity) {
        this.minValidity = minValidity;
    }

    /** How long closing may take. Default: while the servers reply. */
    private Duration drainTimeout;

    public Duration getDrainTimeout() {
        return drainTimeout;
    }

    public void setDrainTimeout(Duration drainTimeout) {
        this.drainTimeout = drainTimeout;
    }

    /** How long the servers remember the fencing token of an unused lock. Default: a minute. */
    private Duration fenceRetention;

    public Duration getFenceRetention() {
        return fenceRetention;
    }

    public void setFenceRetention(Duration fenceRetention) {
        this.fenceRetention = fenceRetention;
    }

    /** The first pause of a waiting acquire if the servers don't notify it. Default: 10 ms. */
    private Duration retryDelay;

    public Duration getRetryDelay() {
        return retryDelay;
    }

    public void setRetryDelay(Duration retryDelay) {
        this.retryDelay = retryDelay;
    }

    /** The longest pause of a waiting acquire if the servers don't notify it. Default: 200 ms. */
    private Duration retryDelayMax;

    public Duration getRetryDelayMax() {
        return retryDelayMax;
    }

    public void setRetryDelayMax(Duration retryDelayMax) {
        this.retryDelayMax = retryDelayMax;
    }

    /** By how much the speeds of two clocks may differ. Default: 0.01. */
    private Double driftFactor;

    public Double getDriftFactor() {
        return driftFactor;
    }

    public void setDriftFactor(Double driftFactor) {
        this.driftFactor = driftFactor;
    }

    /** How many commands may wait for the reply of one server. Default: 1024. */
    private Integer maxBacklog;

    public Integer getMaxBacklog() {
        return maxBacklog;
    }

    public void setMaxBacklog(Integer maxBacklog) {
        this.maxBacklog = maxBacklog;
    }

    /**
     * A server that restarts or fails over may have lost its locks, so it grants no new ones until these have
     * expired. "automatic" does that if any client can know of the event. "strict" also makes a server wait that
     * seems new. With "off", every server grants locks at once, which can give two holders. Default: automatic.
     */
    private RestartGuard restartGuard;

    public RestartGuard getRestartGuard() {
        return restartGuard;
    }

    public void setRestartGuard(RestartGuard restartGuard) {
        this.restartGuard = restartGuard;
    }

    /** The name of the connections in CLIENT LIST. Default: "quorumlock". */
    private String clientName;

    public String getClientName() {
        return clientName;
    }

    public void setClientName(String clientName) {
        this.clientName = clientName;
    }

    /** Others see who holds a lock: this text, the host and the process id. Default: none. */
    private String label;

    public String getLabel() {
        return label;
    }

    public void setLabel(String label) {
        this.label = label;
    }

    /**
     * All keys on the servers begin with it, such as "app:". Clients that share locks need the same prefix. Default:
     * none.
     */
    private String prefix;

    public String getPrefix() {
        return prefix;
    }

    public void setPrefix(String prefix) {
        this.prefix = prefix;
    }

    /**
     * How long calls keep trying after an outage of the servers has begun. With more than the default, they also
     * wait for servers that are down when the service opens. Default: 5 s.
     */
    private Duration outageGrace;

    public Duration getOutageGrace() {
        return outageGrace;
    }

    public void setOutageGrace(Duration outageGrace) {
        this.outageGrace = outageGrace;
    }

    ServiceOptions applyTo(ServiceOptions options) {
        Optional.ofNullable(maxTtl).ifPresent(options::maxTtl);
        Optional.ofNullable(nodeTimeout).ifPresent(options::nodeTimeout);
        Optional.ofNullable(connectTimeout).ifPresent(options::connectTimeout);
        Optional.ofNullable(minValidity).ifPresent(options::minValidity);
        Optional.ofNullable(drainTimeout).ifPresent(options::drainTimeout);
        Optional.ofNullable(fenceRetention).ifPresent(options::fenceRetention);
        Optional.ofNullable(retryDelay).ifPresent(options::retryDelay);
        Optional.ofNullable(retryDelayMax).ifPresent(options::retryDelayMax);
        Optional.ofNullable(driftFactor).ifPresent(options::driftFactor);
        Optional.ofNullable(maxBacklog).ifPresent(options::maxBacklog);
        Optional.ofNullable(restartGuard).ifPresent(options::restartGuard);
        Optional.ofNullable(clientName).ifPresent(options::clientName);
        Optional.ofNullable(label).ifPresent(options::label);
        Optional.ofNullable(prefix).ifPresent(options::prefix);
        Optional.ofNullable(outageGrace).ifPresent(options::outageGrace);
        return options;
    }
    // end generated options
}
