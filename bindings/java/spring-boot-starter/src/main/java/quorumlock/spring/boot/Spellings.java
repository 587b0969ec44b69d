package quorumlock.spring.boot;

import java.lang.System.Logger.Level;
import java.time.Duration;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.springframework.beans.BeanUtils;
import org.springframework.beans.PropertyMatches;
import org.springframework.boot.context.properties.bind.AbstractBindHandler;
import org.springframework.boot.context.properties.bind.BindContext;
import org.springframework.boot.context.properties.bind.BindHandler;
import org.springframework.boot.context.properties.bind.Bindable;
import org.springframework.boot.context.properties.source.ConfigurationProperty;
import org.springframework.boot.context.properties.source.ConfigurationPropertyName;
import org.springframework.boot.context.properties.source.ConfigurationPropertyName.Form;
import org.springframework.boot.context.properties.source.ConfigurationPropertySource;
import org.springframework.boot.context.properties.source.IterableConfigurationPropertySource;
import org.springframework.core.env.Environment;
import org.springframework.core.env.SystemEnvironmentPropertySource;
import quorumlock.RestartGuard;

/** Takes the spellings that the other languages take, and warns of properties that Spring would misread or ignore in silence. */
final class Spellings extends AbstractBindHandler {
    private static final System.Logger LOG = System.getLogger("quorumlock");
    private static final ConfigurationPropertyName PREFIX = ConfigurationPropertyName.of("quorumlock");
    /** In camelCase. */
    private static final List<String> PROPERTIES = Stream.of(BeanUtils.getPropertyDescriptors(QuorumlockProperties.class))
            .filter(property -> property.getWriteMethod() != null).map(property -> property.getName()).toList();
    /** The loader of the native library reads these system properties itself. */
    private static final List<String> JVM_OPTIONS = List.of("quorumlock.tmpdir", "quorumlock.library");

    private final Environment environment;

    Spellings(BindHandler parent, Environment environment) {
        super(parent);
        this.environment = environment;
    }

    /** The property for an option in camelCase or snake_case. */
    static String property(String option) {
        return PREFIX + "." + option.replace('_', '-').replaceAll("[A-Z]", "-$0").toLowerCase(Locale.ROOT);
    }

    @Override
    public Object onSuccess(ConfigurationPropertyName name, Bindable<?> target, BindContext context, Object result) {
        if (result instanceof Duration time && !time.isZero() && isOurs(name, context) && text(context).matches("[+-]?\\d+")) {
            String number = text(context);
            LOG.log(Level.WARNING,
                    name + "=" + number + " has no unit, so it means milliseconds; write " + number + "ms or " + number + "s");
        }
        return super.onSuccess(name, target, context, result);
    }

    @Override
    public Object onFailure(ConfigurationPropertyName name, Bindable<?> target, BindContext context, Exception error) throws Exception {
        Class<?> type = target.getType().toClass();
        if (isOurs(name, context) && type == RestartGuard.class && text(context).equalsIgnoreCase("auto")) {
            return RestartGuard.AUTOMATIC;
        }
        Optional<Duration> time = isOurs(name, context) && type == Duration.class ? Durations.parse(text(context)) : Optional.empty();
        return time.isPresent() ? time.get() : super.onFailure(name, target, context, error);
    }

    @Override
    public void onFinish(ConfigurationPropertyName name, Bindable<?> target, BindContext context, Object result) throws Exception {
        if (name.equals(PREFIX) && target.getType().toClass() == QuorumlockProperties.class) {
            for (ConfigurationPropertySource source : context.getSources()) {
                if (source instanceof IterableConfigurationPropertySource names) {
                    boolean variables = source.getUnderlyingSource() instanceof SystemEnvironmentPropertySource;
                    names.stream().filter(PREFIX::isAncestorOf).forEach(each -> warnIfUnknown(each, variables));
                }
            }
        }
        super.onFinish(name, target, context, result);
    }

    /** The command and the library have environment variables of their own, so a variable must at least resemble a property. */
    private static void warnIfUnknown(ConfigurationPropertyName name, boolean isVariable) {
        if (!isVariable && JVM_OPTIONS.contains(name.toString())) {
            if (System.getProperty(name.toString()) == null) {
                LOG.log(Level.WARNING, name + " works only as an option of the JVM; pass -D" + name + "=... to java");
            }
            return;
        }
        String words = IntStream.range(1, name.getNumberOfElements()).filter(i -> !name.isNumericIndex(i))
                .mapToObj(i -> name.getElement(i, Form.ORIGINAL)).collect(Collectors.joining("-"));
        String camelCase = Pattern.compile("[-_](.)").matcher(words)
                .replaceAll(found -> Matcher.quoteReplacement(found.group(1).toUpperCase(Locale.ROOT)));
        boolean isFlat = isVariable || name.getNumberOfElements() == 2 || name.isNumericIndex(2);
        if (isFlat && PROPERTIES.stream().anyMatch(camelCase::equalsIgnoreCase)) {
            return;
        }
        Optional<String> similar = Stream.of(PropertyMatches.forProperty(camelCase, QuorumlockProperties.class).getPossibleMatches())
                .findFirst().map(Spellings::property);
        if (!isVariable || similar.isPresent()) {
            String spelt = isVariable ? name.toString().replace('.', '_').toUpperCase(Locale.ROOT) : name.toString();
            LOG.log(Level.WARNING, spelt + " is not a property of quorumlock, and is ignored"
                    + similar.map(other -> "; did you mean " + other + "?").orElse(""));
        }
    }

    private static boolean isOurs(ConfigurationPropertyName name, BindContext context) {
        ConfigurationProperty property = context.getConfigurationProperty();
        return PREFIX.isParentOf(name) && property != null && property.getName().equals(name);
    }

    private String text(BindContext context) {
        return environment.resolvePlaceholders(String.valueOf(context.getConfigurationProperty().getValue())).strip();
    }
}
