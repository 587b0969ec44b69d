package quorumlock.spring.boot;

import java.net.URI;
import java.net.URISyntaxException;
import java.net.URLEncoder;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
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

/** Reads "spring.data.redis.*" as Spring Boot does, and makes one node of it. It needs no class of Spring Data. */
final class SpringDataRedis {
    private static final String PREFIX = "spring.data.redis.";
    private static final Duration LONGEST_TIMEOUT = Duration.ofMinutes(1);
    /** Of Spring Boot 3 and 4. */
    private static final List<String> CONNECTION_DETAILS = List.of(
            "org.springframework.boot.autoconfigure.data.redis.RedisConnectionDetails",
            "org.springframework.boot.data.redis.autoconfigure.DataRedisConnectionDetails");

    private final ApplicationContext context;
    private final Binder binder;

    SpringDataRedis(ApplicationContext context) {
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
        int database = url.isPresent() ? databaseOf(url.get()) : value("database", Integer.class).orElse(0);
        String kind = "+auto";
        String servers = url.map(given -> given.getHost() + (given.getPort() < 0 ? "" : ":" + given.getPort()))
                .orElseGet(() -> bracketed(text("host").orElse("localhost")) + ":" + value("port", Integer.class).orElse(6379));
        if (text("sentinel.master").isPresent() || nodes("sentinel").isPresent()) {
            kind = "+sentinel";
            servers = nodes("sentinel").orElseThrow(() -> missing("sentinel.nodes")) + "/"
                    + encoded(text("sentinel.master").orElseThrow(() -> missing("sentinel.master")));
            text("sentinel.username").ifPresent(user -> query.put("sentinel_user", user));
            text("sentinel.password").ifPresent(password -> query.put("sentinel_password", password));
        } else if (nodes("cluster").isPresent()) {
            servers = nodes("cluster").get();
            database = 0;
        } else if (nodes("masterreplica").isPresent()) {
            servers = nodes("masterreplica").get();
        }
        boolean hasBundle = value("ssl.enabled", Boolean.class).orElse(text("ssl.bundle").isPresent());
        boolean tls = hasBundle || url.filter(given -> given.getScheme().equals("rediss")).isPresent();
        text("ssl.bundle").filter(name -> hasBundle).ifPresent(name -> query.putAll(bundle(name)));
        if (tls && !value("ssl.verify-hostname", Boolean.class).orElse(true)) {
            query.put("verify", "ca");
        }
        return (tls ? "rediss" : "redis") + kind + "://" + login(url) + servers + (database == 0 ? "" : "/" + database)
                + query.entrySet().stream().map(option -> option.getKey() + "=" + encoded(option.getValue()))
                        .collect(Collectors.joining("&", query.isEmpty() ? "" : "?", ""));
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

    private static int databaseOf(URI url) {
        return url.getPath().length() < 2 ? 0 : Integer.parseInt(url.getPath().substring(1));
    }

    private Optional<String> nodes(String kind) {
        List<String> nodes = binder.bind(PREFIX + kind + ".nodes", Bindable.listOf(String.class)).orElse(List.of());
        return nodes.stream().map(String::strip).map(node -> {
            int colon = node.lastIndexOf(':');
            return colon < 0 ? node : bracketed(node.substring(0, colon)) + node.substring(colon);
        }).reduce((left, right) -> left + "," + right);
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
