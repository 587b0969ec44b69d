using System.Text.RegularExpressions;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;

namespace Tests;

internal static class SettingTests
{
    public static Task Every_option_has_a_key_in_every_spelling()
    {
        foreach (var property in typeof(LockServiceOptions).GetProperties().Where(its => !its.PropertyType.IsSubclassOf(typeof(Delegate))))
        {
            var type = Nullable.GetUnderlyingType(property.PropertyType) ?? property.PropertyType;
            object value = type == typeof(TimeSpan) ? TimeSpan.FromSeconds(7) : type.IsEnum ? RestartGuard.Strict : Convert.ChangeType(17, type);
            string snake = Regex.Replace(property.Name, "(?<=.)[A-Z]", "_$0");
            foreach (string key in new[] { property.Name, snake.ToLowerInvariant(), snake.ToUpperInvariant(), snake.Replace('_', '-') })
            {
                Equal(value, property.GetValue(Read($"{key}={value}").Options));
            }
        }
        Equal(RestartGuard.Automatic, Read("restart_guard=auto").Options.RestartGuard);
        Equal(null, Read("MaxTtl=").Options.MaxTtl);
        return Task.CompletedTask;
    }

    public static Task The_durations_of_the_reference_work_without_a_warning()
    {
        var seconds = new Dictionary<string, double>
        {
            ["500ms"] = 0.5,
            ["30s"] = 30,
            ["5 min"] = 300,
            ["1.5h"] = 5400,
            ["1h30m"] = 5400,
            ["7d"] = 604_800,
            ["2 weeks"] = 1_209_600,
            ["PT30S"] = 30,
            ["P1DT2M"] = 86_520,
            ["00:02:00"] = 120,
            ["00:00:00.25"] = 0.25,
            ["1.00:00:00"] = 86_400,
            ["0"] = 0,
        };
        foreach (var (text, expected) in seconds) Equal((TimeSpan.FromSeconds(expected), ""), Retention(text));
        string sentence = Regex.Match(File.ReadAllText("docs/reference/configuration.md"), "Durations need a unit: (.*) as in ISO").Groups[1].Value;
        var named = Regex.Matches(sentence, "`(.*?)`").Select(found => found.Groups[1].Value).ToList();
        True(named.Count > 0 && named.All(seconds.ContainsKey), sentence);
        return Task.CompletedTask;
    }

    public static Task An_ambiguous_duration_keeps_its_meaning_and_gets_a_warning()
    {
        foreach (var (text, hours, meaning) in new[] { ("300", 7200, "300 days"), ("2:00", 2, "2 h 0 min"), ("24:00:00", 576, "24 days") })
        {
            var (time, warning) = Retention(text);
            True(time == TimeSpan.FromHours(hours) && warning.Contains("QuorumLock:FenceRetention") && warning.Contains(meaning), warning);
        }
        return Task.CompletedTask;
    }

    public static async Task A_wrong_setting_is_named_but_its_value_is_not_shown()
    {
        string[] wrong =
        {
            "RestartGaurd=off", "Password=secret", "RestartGuard=secret", "RestartGuard=9", "MaxTtl=secret", "MaxTtl=1.5", "MaxTtl=1M", "MaxTtl=P1M", "MaxTtl=P",
            "MaxTtl=1 year", "MaxTtl=30s 1h", $"MaxTtl={new string('9', 400)}d", "MaxBacklog=1.5", "DriftFactor=0,01", "Debug=secret", "Prefix:0=secret",
        };
        foreach (string setting in wrong)
        {
            string message = (await Refuses<InvalidOperationException>(() => Read(setting))).Message;
            True(message.Contains($"QuorumLock:{setting.Split('=', ':')[0]} ") && !message.Contains("secret"), message);
        }
        True((await Refuses<InvalidOperationException>(() => Read("MaxTtl=10s", "max_ttl=20s"))).Message.Contains("contradicts"));
    }

    public static async Task An_error_spells_its_option_as_dotnet_does()
    {
        await using var locks = Open();
        static async Task Says(string words, Func<Task> call)
        {
            string message = (await Throws<ArgumentException>(call)).Message;
            True(message.Contains(words), message);
        }

        await Says("MaxTtl is", () => Task.FromResult(new LockService("memory:", new() { MaxTtl = TimeSpan.FromDays(300) })));
        await Says("RetryDelayMax is", () => Task.FromResult(new LockService("memory:", new() { RetryDelayMax = TimeSpan.FromDays(1) })));
        await Says("Prefix ", () => Task.FromResult(new LockService("memory:", new() { Prefix = "a b" })));
        await Says("max_ttl: MaxHold ", async () => await locks.AcquireAsync("max_ttl", new LockOptions { MaxHold = TimeSpan.FromSeconds(-1) }));
        await Says("RenewEvery ", async () => await locks.AcquireAsync("a", new LockOptions { RenewEvery = TimeSpan.FromHours(1) }));
        await Says("(Parameter 'expiryInSeconds')", () => new DistributedLockService(locks).TryAcquireLockAsync("a", int.MaxValue));
    }

    private static (TimeSpan?, string) Retention(string text) => Read($"FenceRetention={text}") is var read ? (read.Options.FenceRetention, read.Log) : default;

    private static (LockServiceOptions Options, string Log) Read(params string[] settings)
    {
        var log = new HostTests.Log();
        using var host = HostTests.Build(services => services.AddRedisDistributedLock().AddSingleton<ILoggerProvider>(log),
            Array.ConvertAll(settings, each => $"QuorumLock:{each}"));
        return (host.Services.GetRequiredService<IOptions<LockServiceOptions>>().Value, string.Concat(log.Lines));
    }
}
