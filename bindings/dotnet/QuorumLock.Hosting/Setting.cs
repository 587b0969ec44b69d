using System.Globalization;
using System.Text.RegularExpressions;
using Microsoft.Extensions.Configuration;

namespace QuorumLock;

/// <summary>Reads the options from the configuration. It uses no reflection, which finds nothing in a trimmed program.</summary>
internal sealed partial class Setting
{
    private const RegexOptions AnyCase = RegexOptions.IgnoreCase | RegexOptions.CultureInvariant;
    // The library counts in milliseconds. A capital M may mean months, unless it follows the T of ISO 8601.
    private static readonly (string Names, double Milliseconds)[] Units =
    {
        ("w|wks?|weeks?", 604_800_000), ("d|days?", 86_400_000), ("h|hrs?|hours?", 3_600_000),
        ("(?-i:m)|(?<=^P.*T.*)m|mins?|minutes?", 60_000), ("s|secs?|seconds?", 1000), ("ms|msecs?|millis|milliseconds?", 1),
    };

    private readonly IConfigurationSection section;
    private readonly Action<string> warn;

    private Setting(IConfigurationSection section, Action<string> warn) => (this.section, this.warn) = (section, warn);

    private string Value => section.Value?.Trim() ?? "";

    /// <summary>A key may be spelt MaxTtl, max_ttl or max-ttl.</summary>
    public static void ReadAll(IConfigurationSection all, LockServiceOptions options, Action<string> warn)
    {
        var seen = new Dictionary<string, IConfigurationSection>();
        foreach (var section in all.GetChildren())
        {
            var setting = new Setting(section, warn);
            string key = section.Key.Replace("_", "").Replace("-", "");
            var (name, set) = Options.FirstOrDefault(option => option.Name.Equals(key, StringComparison.OrdinalIgnoreCase));
            if (name is null) throw setting.Wrong($"is not an option; the options are {string.Join(", ", Options.Select(option => option.Name))}");
            if (section.GetChildren().Any()) throw setting.Wrong("must be one value, not a list or a section");
            if (!seen.TryAdd(name, section) && seen[name].Value != section.Value) throw setting.Wrong($"contradicts {seen[name].Path}; spell the key in one way");
            if (section.Value is not null) set(options, setting);
        }
    }

    private string? Text() => section.Value;

    private bool Flag() => bool.TryParse(Value, out bool flag) ? flag : throw Wrong("must be true or false");

    private int? Count() => Value == "" ? null
        : int.TryParse(Value, NumberStyles.Integer, CultureInfo.InvariantCulture, out int count) ? count : throw Wrong("must be a whole number");

    private double? Number() => Value == "" ? null
        : double.TryParse(Value, NumberStyles.Float, CultureInfo.InvariantCulture, out double number) ? number : throw Wrong("must be a number, such as 0.01");

    private RestartGuard Guard() => Value.Equals("auto", StringComparison.OrdinalIgnoreCase) ? RestartGuard.Automatic
        : Enum.TryParse(Value, ignoreCase: true, out RestartGuard guard) && Enum.IsDefined(guard) ? guard : throw Wrong("must be auto, strict or off");

    private TimeSpan? Time()
    {
        if (Value == "") return null;
        if (!TimeSpan.TryParse(Value, CultureInfo.InvariantCulture, out var time)) return TimeWithUnits();
        // To TimeSpan, "300" is 300 days, "2:00" is two hours, and "24:00:00" is 24 days.
        bool isClear = time == TimeSpan.Zero || Regex.IsMatch(Value, @"^-?\d+\.|(:.*){3}") || (Value.Count(each => each == ':') == 2 && time.Days == 0);
        string meaning = time.Days != 0 ? $"{time.TotalDays:0.##} days" : $"{time.Hours} h {time.Minutes} min";
        if (!isClear) warn($"{section.Path} is \"{Value}\", which .NET reads as {meaning}; write a unit, as in 30s, 5min or 7d");
        return time;
    }

    private TimeSpan TimeWithUnits()
    {
        var parts = Units.Select((unit, i) => $@"(?:T?(?<u{i}>[0-9]*\.?[0-9]+)\s*(?:{unit.Names})\s*)?");
        var found = Regex.Match(Value, $"^P?(?=.){string.Concat(parts)}$", AnyCase);
        if (!found.Success) throw Wrong("is not a duration; write 500ms, 30s, 5min, 1h30m, 7d or 00:00:30, but no months or years");
        double sum = Units.Select((unit, i) => unit.Milliseconds * double.Parse($"0{found.Groups[$"u{i}"].Value}", CultureInfo.InvariantCulture)).Sum();
        return sum < TimeSpan.MaxValue.TotalMilliseconds / 2 ? TimeSpan.FromMilliseconds(sum) : throw Wrong("is too long");
    }

    // A message never shows a wrong value, which may be a misplaced secret.
    private InvalidOperationException Wrong(string why) => new($"The setting {section.Path} {why}.");
}
