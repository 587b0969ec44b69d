package quorumlock.spring.boot;

import java.net.URI;
import java.net.URISyntaxException;
import java.net.URLEncoder;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.springframework.beans.factory.BeanFactoryUtils;
import org.springframework.boot.context.properties.bind.Bindable;
import org.springframework.boot.context.properties.bind.Binder;
import org.springframework.boot.ssl.SslBundles;
import org.springframework.context.ApplicationContext;
import org.springframework.util.ClassUtils;
import org.springframework.util.StringUtils;
import quorumlock.ServiceOptions;

/** Reads "spring.data.redis.*" as the running Spring Boot does, and makes one node of it. It also works without Spring Data. */
final class SpringDataRedis {
    private static final String FACTORY = "org.springframework.data.redis.connection.RedisConnectionFactory";
    private static final String PREFIX = "spring.data.redis.";
    private static final Duration LONGEST_TIMEOUT = Duration.ofMinutes(1);
    /** Of Spring Boot 3 and 4. */
    private static final List<String> CONNECTION_DETAILS = List.of(
            "org.springframework.boot.autoconfigure.data.redis.RedisConnectionDetails",
            "org.springframework.boot.data.redis.autoconfigure.DataRedisConnectionDetails");

    private final ApplicationContext context;
    private final Binder binder;
    private final int[] boot;

    SpringDataRedis(ApplicationContext context, String bootVersion) {
        this.boot = Stream.of(bootVersion.split("\\.")).limit(2).mapToInt(Integer::parseInt).toArray();
        this.context = context;
        this.binder = Binder.get(context.getEnvironment());
    }

    /** The time limits of the connection. */
    ServiceOptions options() {
        ServiceOptions options = new ServiceOptions();
        limit("timeout").ifPresent(options::nodeTimeout);
        limit("connect-timeout").ifPresent(options::connectTimeout);
        return options;
    }

    /** The URI has the password, so it must not appear in a message. */
    String uri() {
        refuseOtherDetails();
        Map<String, String> query = new LinkedHashMap<>();
        Optional<URI> url = text("url").map(SpringDataRedis::parse);
        Location location = location(url);
        int database = database(location, url);
        String kind = "+auto";
        String servers = String.join(",", location.servers());
        if (!location.master().isEmpty()) {
            kind = "+sentinel";
            servers += "/" + encoded(location.master());
            text("sentinel.username").ifPresent(user -> query.put("sentinel_user", user));
            text("sentinel.password").ifPresent(password -> query.put("sentinel_password", password));
        }
        boolean hasBundle = value("ssl.enabled", Boolean.class).orElse(text("ssl.bundle").isPresent());
        boolean tls = hasBundle || url.filter(given -> given.getScheme().equals("rediss")).isPresent()
                || !isAtLeast(3, 1) && value("ssl", Boolean.class).orElse(false);
        text("ssl.bundle").filter(name -> hasBundle).ifPresent(name -> query.putAll(bundle(name)));
        if (tls && !value("ssl.verify-hostname", Boolean.class).orElse(true)) {
            query.put("verify", "ca");
        }
        return (tls ? "rediss" : "redis") + kind + "://" + login(url) + servers + (database == 0 ? "" : "/" + database)
                + query.entrySet().stream().map(option -> option.getKey() + "=" + encoded(option.getValue()))
                        .collect(Collectors.joining("&", query.isEmpty() ? "" : "?", ""));
    }

    private Location location(Optional<URI> url) {
        int database = databaseOf(url.filter(given -> isAtLeast(3, 5)));
        if (text("sentinel.master").isPresent() || nodes("sentinel").isPresent()) {
            return new Location(nodes("sentinel").orElseThrow(() -> missing("sentinel.nodes")),
                    text("sentinel.master").orElseThrow(() -> missing("sentinel.master")), database);
        }
        if (nodes("cluster").isPresent()) {
            return new Location(nodes("cluster").get(), "", 0);
        }
        Location one = new Location(List.of(url.map(given -> given.getHost() + (given.getPort() < 0 ? "" : ":" + given.getPort()))
                .orElseGet(() -> bracketed(text("host").orElse("localhost")) + ":" + value("port", Integer.class).orElse(6379))),
                "", database);
        Location listed = nodes("masterreplica").map(all -> new Location(all, "", database)).orElse(one);
        if (!isAtLeast(4, 0) && !listed.overlaps(one) && (url.isPresent() || text("host").isPresent())) {
            throw new IllegalArgumentException("quorumlock.use-spring-data-redis: Spring Boot 3 ignores " + PREFIX
                    + "masterreplica.nodes, and uses " + one
                    + "; set quorumlock.nodes to the servers that your running instances lock on");
        }
        return listed;
    }

    /** Other instances may lock in Spring Data's database or in the configured one. If those differ, a guess could give two holders. */
    private int database(Location location, Optional<URI> url) {
        Integer chosen = binder.bind("quorumlock.spring-data-database", Integer.class).orElse(null);
        if (chosen != null) {
            if (chosen < 0) {
                throw new IllegalArgumentException("quorumlock.spring-data-database must not be negative");
            }
            return chosen;
        }
        int used = ClassUtils.isPresent(FACTORY, getClass().getClassLoader())
                ? Factories.databaseOn(location, nodes("masterreplica").equals(Optional.of(location.servers())), context)
                : location.database();
        if (used != databaseOf(url) && nodes("cluster").isEmpty()) {
            throw new IllegalArgumentException("quorumlock.use-spring-data-redis: " + PREFIX + (url.isPresent() ? "url" : "database")
                    + " means database " + databaseOf(url) + ", but Spring Data Redis takes database " + used + " from "
                    + (used == location.database() ? PREFIX + "database" : "your connection factory")
                    + ". Set quorumlock.spring-data-database=" + used + ", or " + databaseOf(url)
                    + " if your running instances lock there");
        }
        return used;
    }

    private boolean isAtLeast(int... version) {
        return Arrays.compare(boot, version) >= 0;
    }

    /** Such a bean overrides the properties, so the locks would be on another server than the application's data. */
    private void refuseOtherDetails() {
        ClassLoader loader = context.getClassLoader();
        CONNECTION_DETAILS.stream().filter(type -> ClassUtils.isPresent(type, loader))
                .flatMap(type -> Stream.of(BeanFactoryUtils.beanNamesForTypeIncludingAncestors(context,
                        ClassUtils.resolveClassName(type, loader))))
                .filter(bean -> !context.getBean(bean).getClass().getName().matches("org\\.springframework\\.boot\\..*\\.Properties\\w+"))
                .findAny().ifPresent(bean -> {
                    throw new IllegalArgumentException("quorumlock.use-spring-data-redis reads only properties, but the bean " + bean
                            + " replaces " + PREFIX + "*; set quorumlock.nodes instead");
                });
    }

    /** A URL replaces both properties. Without a colon, it has only a password. */
    private String login(Optional<URI> url) {
        String user = text("username").orElse("");
        String password = text("password").orElse("");
        if (url.isPresent()) {
            String both = Optional.ofNullable(url.get().getUserInfo()).orElse("");
            user = both.substring(0, Math.max(0, both.indexOf(':')));
            password = both.substring(both.indexOf(':') + 1);
        }
        return user.isEmpty() && password.isEmpty() ? "" : encoded(user) + (password.isEmpty() ? "" : ":" + encoded(password)) + "@";
    }

    private Map<String, String> bundle(String name) {
        SslBundles bundles = context.getBean(SslBundles.class);
        PemFiles files = new PemFiles(name);
        Map<String, String> options = files.write(bundles.getBundle(name));
        bundles.addBundleUpdateHandler(name, files::write);
        return options;
    }

    private static URI parse(String text) {
        try {
            URI url = new URI(text);
            if (url.getHost() != null && List.of("redis", "rediss").contains(String.valueOf(url.getScheme()))
                    && url.getPath().matches("/?\\d{0,9}")) {
                return url;
            }
        } catch (URISyntaxException hasThePassword) {
            throw badUrl();
        }
        throw badUrl();
    }

    private static IllegalArgumentException badUrl() {
        return new IllegalArgumentException(PREFIX + "url must have the form redis[s]://[[user:]password@]host[:port][/database]");
    }

    private static IllegalArgumentException missing(String name) {
        return new IllegalArgumentException(PREFIX + name + " is missing");
    }

    private int databaseOf(Optional<URI> url) {
        return url.map(URI::getPath).map(path -> path.length() < 2 ? 0 : Integer.parseInt(path.substring(1)))
                .or(() -> value("database", Integer.class)).orElse(0);
    }

    private Optional<List<String>> nodes(String kind) {
        List<String> nodes = binder.bind(PREFIX + kind + ".nodes", Bindable.listOf(String.class)).orElse(List.of());
        return Optional.of(nodes.stream().map(String::strip).map(node -> {
            int colon = node.lastIndexOf(':');
            return colon < 0 ? node : bracketed(node.substring(0, colon)) + node.substring(colon);
        }).toList()).filter(all -> !all.isEmpty());
    }

    private static String bracketed(String host) {
        return host.contains(":") && !host.startsWith("[") ? "[" + host + "]" : host;
    }

    private static String encoded(String text) {
        return URLEncoder.encode(text, StandardCharsets.UTF_8).replace("+", "%20");
    }

    /** Zero means no limit. */
    private Optional<Duration> limit(String name) {
        return value(name, Duration.class).filter(time -> time.toMillis() > 0)
                .map(time -> time.compareTo(LONGEST_TIMEOUT) < 0 ? time : LONGEST_TIMEOUT);
    }

    private Optional<String> text(String name) {
        return value(name, String.class).filter(StringUtils::hasLength);
    }

    private <T> Optional<T> value(String name, Class<T> type) {
        return Optional.ofNullable(binder.bind(PREFIX + name, type).orElse(null));
    }
}
