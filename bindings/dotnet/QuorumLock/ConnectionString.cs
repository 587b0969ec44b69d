using System.Globalization;
using System.Text.RegularExpressions;

namespace QuorumLock;

/// <summary>
/// Turns a connection string of StackExchange.Redis into one URI and its time limits. It contacts no server, and its messages never show a value.
/// </summary>
internal static class ConnectionString
{
    private const int MaxMilliseconds = 60_000;
    private static readonly Regex OurUris = new(@"^\W*([a-z][a-z0-9+.-]*:/|memory:(?!\d))|^[^=]*://", RegexOptions.IgnoreCase);
    private static readonly Regex Endpoint = new(@"^(![^?#]+|(?<host>\[[\w:.%]+\]|[\w.-]+)(?<port>:\d+)?)$");
    // The names that StackExchange.Redis takes for Azure Cache for Redis, and for Azure Managed Redis.
    private static readonly Regex AzureCache =
        new(@"\.redis\.cache\.(windows\.net|chinacloudapi\.cn|usgovcloudapi\.net|sovcloud-api\.(de|fr))(:\d+)?$", RegexOptions.IgnoreCase | RegexOptions.CultureInvariant);
    private static readonly Regex AzureManaged =
        new(@"\.redis(\.(azure\.net|chinacloudapi\.cn|usgovcloudapi\.net|sovcloud-api\.(de|fr))|enterprise\.cache\.azure\.net)(:\d+)?$", RegexOptions.IgnoreCase | RegexOptions.CultureInvariant);
    private static readonly string[] Used =
    {
        "password", "user", "ssl", "sslHost", "defaultDatabase", "serviceName", "sentinelUser", "sentinelPassword",
        "connectTimeout", "syncTimeout", "asyncTimeout",
    };
    // None of these changes which server is meant.
    private static readonly string[] Tuning =
    {
        "abortConnect", "allowAdmin", "channelPrefix", "checkCertificateRevocation", "configChannel", "configCheckSeconds",
        "connectRetry", "highIntegrity", "highPriorityThreads", "keepAlive", "name", "preserveAsyncOrder", "protocol", "proxy",
        "resolveDns", "responseTimeout", "setlib", "sslProtocols", "tcpKeepAlive", "tiebreaker", "version", "writeBuffer",
    };

    private static readonly Regex UriWithOption = new($@",\s*({string.Join('|', Used.Concat(Tuning))})\s*=[^@]*$", RegexOptions.IgnoreCase);

    public static string ToUris(string servers)
    {
        if (OurUris.IsMatch(Arguments.Text(servers)))
        {
            return UriWithOption.IsMatch(servers) ? throw Wrong("options after a comma need host:port without a scheme; a URI looks like rediss://user:password@host/0") : servers;
        }
        var (endpoints, values) = Parse(servers);
        string Value(string key) => Uri.EscapeDataString(values.GetValueOrDefault(key, ""));

        bool tls = AzureWantsTls(endpoints);
        if (values.TryGetValue("ssl", out string? ssl) && !bool.TryParse(ssl, out tls)) throw Wrong("ssl must be true or false");
        string login = Value("user") is "" or "default" && Value("password") == "" ? "" : $"{Value("user")}:{Value("password")}@";
        string database = Value("defaultDatabase") is "" or "-1" ? "0" : Value("defaultDatabase");
        bool bySentinel = Value("serviceName") != "";
        if (endpoints.Exists(each => each[0] == '!'))
        {
            if (tls || bySentinel) throw Wrong("a unix socket works without ssl and serviceName only");
            if (endpoints.Count == 1) return $"unix://{login}{endpoints[0][1..]}?db={database}";
        }

        var query = new List<string>();
        // A managed cluster announces its shards by address, and their certificates are for the name of its endpoint.
        string name = Value("sslHost") == "" && endpoints.Count == 1 && !bySentinel ? Endpoint.Match(endpoints[0]).Groups["host"].Value.TrimEnd('.') : Value("sslHost");
        if (tls && Uri.CheckHostName(name) == UriHostNameType.Dns) query.Add($"sni={name}");
        if (bySentinel)
        {
            string user = values.ContainsKey("sentinelUser") || Value("sentinelPassword") == "" ? Value("sentinelUser") : Value("user");
            if (user != "") query.Add($"sentinel_user={user}");
            if (Value("sentinelPassword") != "") query.Add($"sentinel_password={Value("sentinelPassword")}");
        }
        string InUri(string host) =>
            host[0] == '!' ? Uri.EscapeDataString(Uri.UnescapeDataString(host[1..])) : bySentinel || Endpoint.Match(host).Groups["port"].Success ? host : $"{host}:{(tls ? 6380 : 6379)}";
        string scheme = (tls ? "rediss" : "redis") + (bySentinel ? "+sentinel" : "+auto");
        string path = bySentinel ? $"{Value("serviceName")}/{database}" : database;
        return $"{scheme}://{login}{string.Join(',', endpoints.Select(InUri))}/{path}{(query.Count > 0 ? "?" : "")}{string.Join('&', query)}";
    }

    /// <summary>Returns a copy of the options. Time limits that they leave open get the longest that these strings have.</summary>
    public static LockServiceOptions WithTimeLimits(LockServiceOptions? options, params string?[] servers)
    {
        var all = servers.OfType<string>().Where(each => !OurUris.IsMatch(each)).Select(each => Parse(each).Values).ToList();
        TimeSpan? Longest(params string[] keys) => all.SelectMany(values => keys.Select(key => Milliseconds(values, key))).Max();

        var reply = Longest("syncTimeout", "asyncTimeout");
        // A server that is silent for ConnectTimeout gets no more commands, so that must not end before a reply is due.
        var connect = new[] { Longest("connectTimeout"), reply > TimeSpan.FromSeconds(1) ? reply : null }.Max();
        options ??= new();
        if (options.NodeTimeout is null && reply is not null) options = options with { NodeTimeout = reply, NodeTimeoutInherited = true };
        return options with { ConnectTimeout = options.ConnectTimeout ?? connect };
    }

    private static TimeSpan? Milliseconds(Dictionary<string, string> values, string key)
    {
        if (!values.TryGetValue(key, out string? text)) return null;
        if (!int.TryParse(text, NumberStyles.Integer, CultureInfo.InvariantCulture, out int count)) throw Wrong($"{key} must be a whole number of milliseconds");
        return count > 0 ? TimeSpan.FromMilliseconds(Math.Min(count, MaxMilliseconds)) : null;
    }

    private static bool AzureWantsTls(List<string> endpoints) =>
        endpoints.Exists(AzureCache.IsMatch) ? endpoints.Exists(each => each.EndsWith(":6380", StringComparison.Ordinal)) : endpoints.Exists(AzureManaged.IsMatch);

    private static (List<string> Endpoints, Dictionary<string, string> Values) Parse(string text)
    {
        var endpoints = new List<string>();
        var values = new Dictionary<string, string>(StringComparer.OrdinalIgnoreCase);
        string[] parts = text.Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries);
        for (int i = 0; i < parts.Length; i++)
        {
            string[] pair = parts[i].Split('=', 2, StringSplitOptions.TrimEntries);
            // After a password, a bare word may be the rest of it. It must not be looked up, or shown as a server's name.
            bool maySpill = endpoints.Count > 0 && (values.ContainsKey("password") || values.ContainsKey("sentinelPassword"));
            if (pair.Length == 1 && Endpoint.Match(pair[0]) is { Success: true } found && (!maySpill || found.Groups["port"].Success)) endpoints.Add(pair[0]);
            else if (pair.Length == 2 && Used.Concat(Tuning).Contains(pair[0], StringComparer.OrdinalIgnoreCase)) values[pair[0]] = pair[1];
            else if (pair.Length == 1 || !pair[0].StartsWith('$')) throw Wrong($"part {i + 1} is neither host:port nor a known option; separate the parts with commas, and write a URI if the password has one");
        }
        return endpoints.Count > 0 ? (endpoints.Distinct().ToList(), values) : throw Wrong("it names no server; write host:port, or a URI such as redis://host");
    }

    [System.Diagnostics.CodeAnalysis.SuppressMessage("Usage", "CA2208", Justification = "It is the parameter of the service's constructor.")]
    private static ArgumentException Wrong(string why) => new($"connection string: {why}", "servers");
}
