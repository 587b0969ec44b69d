using System.Collections.Concurrent;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using System.Threading.Channels;

namespace Tests;

/// <summary>Plays bindings/scenarios.json, which describes the steps.</summary>
internal sealed class Scenario
{
    private readonly Servers servers;
    private readonly Dictionary<string, LockHandle> held = new();
    private readonly Dictionary<string, (Election Election, Channel<string> Events)> elections = new();
    private readonly ConcurrentDictionary<string, int> terms = new();
    private readonly Dictionary<string, Func<Task>> finishers = new();
    private readonly List<LockService> opened = new();
    private IDistributedLockService named = null!;
    private JsonNode step = null!;

    private Scenario(Servers servers) => this.servers = servers;

    private LockService Locks => opened[^1];

    private LockHandle Lock => held[Text("lock")];

    public static IEnumerable<(string, Func<Task>)> All()
    {
        var file = JsonNode.Parse(File.ReadAllText("bindings/scenarios.json"))!;
        return from scenario in file["scenarios"]!.AsArray().Concat(file["extended"]!.AsArray())
               where scenario["needs"]?.AsArray().All(need => $"{need}" is "names" or "failing_leader") ?? true
               select ($"scenario: {scenario["name"]}", new Func<Task>(() => Play(scenario)));
    }

    private static async Task Play(JsonNode scenario)
    {
        await using var servers = await Servers.Start(3);
        var player = new Scenario(servers);
        await player.Open(servers.Uris, scenario["options"]);
        try
        {
            await Ready(player.Locks);
            foreach (var step in scenario["steps"]!.AsArray()) await player.Check(step!);
        }
        finally
        {
            foreach (var service in player.opened) await service.CloseNowAsync();
        }
    }

    private static string Pascal(string name) => Regex.Replace(name, "(?:^|_)(.)", found => found.Groups[1].Value.ToUpperInvariant());

    private static TimeSpan? Time(JsonNode? milliseconds) => milliseconds is null ? null : TimeSpan.FromTicks((long)((double)milliseconds * 10_000));

    private static string OkOr(string otherwise, bool ok) => ok ? "ok" : otherwise;

    private static string Json(IEnumerable<object?> values) => System.Text.Json.JsonSerializer.Serialize(values);

    private string Text(string key) => (string)step[key]!;

    private TimeSpan Time(string key) => Time(step[key])!.Value;

    private async Task Check(JsonNode next)
    {
        step = next;
        string result;
        try
        {
            result = await Do(Text("do"));
        }
        catch (Exception failure) when (failure is LockException or ArgumentException or ObjectDisposedException or OperationCanceledException)
        {
            result = failure switch
            {
                LockException its => Regex.Replace($"{its.Code}", "(?<=.)[A-Z]", "_$0").ToLowerInvariant(),
                ArgumentException => "invalid_argument",
                ObjectDisposedException => "closed",
                _ => "cancelled",
            };
            if (step["argument"] is not null) Equal(Pascal(Text("argument")), Pascal((failure as ArgumentException)?.ParamName ?? ""));
        }
        True(result == (step["expect"]?.ToJsonString().Trim('"') ?? "ok"), $"{step.ToJsonString()} gave {result}");
    }

    private async Task<string> Do(string what) => what switch
    {
        "freeze" or "resume" or "kill" or "set" or "delete" or "password" => await Done(OnServers(what)),
        "sleep" => await Done(Task.Delay(Time("ms"))),
        "open" => await Done(Open((string?)step["uris"] ?? servers.Uris, step["options"])),
        "close" => await Done(Locks.DisposeAsync().AsTask()),
        "close_now" => await Done(Locks.CloseNowAsync().AsTask()),
        "acquire" => await Acquire(),
        "adopt" => Keep(await Locks.AdoptAsync(Lock.HandOver(), Options() with { Wait = null })),
        "held" => Lock.IsHeld ? "true" : "false",
        "fences" => OkOr("other fences", Lock.Parts.Count(part => part.FencingToken > 0) == (int)step["count"]!),
        "slots" => Json(Lock.Parts.Select(part => part.Slot).OfType<object>()),
        "grows" => Grows(step["locks"]!.AsArray().Select(name => held[$"{name}"].FencingToken).Prepend(0).ToList()),
        "extend" => await Done(Lock.ExtendAsync(Time("ttl"))),
        "downgrade" => await Done(Lock.DowngradeAsync()),
        "release" => OkOr("not_held", await Lock.ReleaseAsync()),
        "release_after" => OkOr("not_held", await Lock.ReleaseAfterAsync(Time("delay"))),
        "end" => await Done(Lock.CompleteAsync()),
        "detach" => await Done(Task.Run(Lock.Detach)),
        "lost" => await Done(Cancellation(Lock.LostToken).WaitAsync(Time("within"))),
        "token" => OkOr("not_held", await Locks.ReleaseAsync(Text("name"), Lock.Token)),
        "extend_token" => await Done(Locks.ExtendAsync(Text("name"), Lock.Token, Time("ttl"))),
        "break" => OkOr("not_held", await Locks.BreakLockAsync(Text("name"), Lock.Token, Text("by"))),
        "inspect" or "expires" or "usage" => Describe(await Locks.InspectAsync(Text("name"), (int?)step["slots"])),
        "once" => await Once(),
        "history" => Json((await Locks.GetJobHistoryAsync(Text("job"))).Runs.Select(run => run.Outcome)),
        "elect" => Elect(),
        "leads" => await Leads(),
        "event" => await NextEvent(),
        "resign" => await Done(elections[Text("election")].Election.ResignAsync()),
        "leader" => (await Leader()).Holder is not null ? "true" : "false",
        "label" => Describe(step["of_leader"] is null ? await Locks.InspectAsync(Text("name")) : await Leader()),
        "nodes" => await ReadyNodes(),
        "set_password" => await Done(Locks.SetPasswordAsync(Text("value"))),
        "metric" => await Done(Until(() => Locks.GetMetrics().Single(its => its.Name == Text("name")).Series.Sum(its => its.Value) >= (int)step["least"]!)),
        "work" => await BeginWork(),
        "finish" => await Done(finishers[Text("work")]()),
        "terms" => await Terms(),
        "take" => await Take(),
        "drop" => OkOr("not_held", await named.ReleaseLockAsync(Text("name"))),
        _ => "no such step",
    };

    private static async Task<string> Done(Task task)
    {
        await task;
        return "ok";
    }

    private static string Grows(List<long> fences) => OkOr(string.Join(' ', fences), fences.Zip(fences.Skip(1)).All(pair => pair.First < pair.Second));

    private async Task OnServers(string what)
    {
        foreach (int server in step["servers"]!.AsArray().Select(each => (int)each!))
        {
            await (what switch
            {
                "freeze" => servers.Signal(server, "STOP"),
                "resume" => servers.Signal(server, "CONT"),
                "kill" => servers.Signal(server, "KILL"),
                "set" => servers.Command(server, "SET", Text("key"), Text("value"), "PX", $"{step["ttl"]}"),
                "password" => servers.Command(server, "CONFIG", "SET", "requirepass", Text("value")),
                // An acquire returns when a majority has the key.
                _ => Within(TimeSpan.FromSeconds(2), async () => await servers.Command(server, "DEL", Text("key")) == "1"),
            });
        }
    }

    private async Task Open(string uris, JsonNode? given)
    {
        var options = new LockServiceOptions { OnEvent = _ => { } };
        foreach (var (name, value) in given?.AsObject() ?? new JsonObject())
        {
            var property = typeof(LockServiceOptions).GetProperty(Pascal(name))!;
            // -1 ms is Timeout.InfiniteTimeSpan, which is beyond the bounds too.
            property.SetValue(options, property.PropertyType == typeof(TimeSpan?) ? Time(value)
                : property.PropertyType.IsEnum ? Enum.Parse(property.PropertyType, $"{value}", ignoreCase: true) : $"{value}");
        }
        opened.Add(new LockService(uris, options));
        named = new DistributedLockService(Locks);
        if (opened.Count > 1) await opened[^2].DisposeAsync();
    }

    private TimeSpan? WaitOption()
    {
        if ($"{step["wait"]}" == "forever") return null; // The default of AcquireAsync().
        // -1 ms is Timeout.InfiniteTimeSpan, so another negative time takes its place.
        return Time(step["wait"]) is var wait && wait == Timeout.InfiniteTimeSpan ? wait * 2 : wait ?? TimeSpan.Zero;
    }

    private LockOptions Options() => new()
    {
        Ttl = Time(step["ttl"]),
        Wait = WaitOption(),
        Renew = (bool?)step["renew"],
        RenewEvery = Time(step["renew_every"]),
        MaxHold = Time(step["max_hold"]),
        Fence = (bool?)step["fence"] ?? true,
        Slots = (int?)step["slots"],
        Permits = (int?)step["permits"],
        Shared = (bool?)step["shared"] ?? false,
        Label = (string?)step["label"],
    };

    private async Task<string> Acquire()
    {
        using var cancel = new CancellationTokenSource(Time(step["cancel_after"]) ?? Timeout.InfiniteTimeSpan);
        return Keep(step["name"] is JsonArray names
            ? await Locks.AcquireAllAsync(names.Select(name => $"{name}"), Options(), cancel.Token)
            : await Locks.AcquireAsync(Text("name"), Options(), cancel.Token));
    }

    private string Keep(LockHandle handle)
    {
        held[(string?)step["as"] ?? $"unnamed {held.Count}"] = handle;
        return "ok";
    }

    private async Task<string> Take() => OkOr("contended", await Within(Time(step["wait"]) ?? TimeSpan.Zero,
        () => named.TryAcquireLockAsync(Text("name"), (int)(Time(step["ttl"])?.TotalSeconds ?? 60))));

    private string Describe(Inspection seen) => Text("do") switch
    {
        "usage" => Json(new object?[] { seen.SlotsInUse, seen.Waiting }),
        // A program may compare the result with one that it has constructed.
        "label" => OkOr($"{seen}", seen.Label == (string?)step["is"] && seen == seen with { Label = null }),
        "inspect" => OkOr($"{seen}", seen.Holder == (step["holder"] is null ? null : held[Text("holder")].Token)),
        _ => OkOr($"{seen}", seen.Holder is not null && seen.Remaining >= Time(step["between"]![0]) && seen.Remaining <= Time(step["between"]![1])),
    };

    private async Task<string> Once()
    {
        var options = new JobOptions { RunKey = (string?)step["run_key"], Again = (bool?)step["again"] ?? false, Label = (string?)step["label"] };
        async Task Work(LockHandle job)
        {
            if (options.Label is not null) Equal(options.Label, (await Locks.InspectAsync(Text("job"))).Label);
            if (!(bool)step["succeeds"]!) throw new IOException();
        }

        try
        {
            var run = await Locks.RunOnceAsync(Text("job"), Time("period"), Work, options);
            return run.Ran ? "ran" : "skipped";
        }
        catch (IOException)
        {
            return "ran";
        }
    }

    private async Task<string> BeginWork()
    {
        TaskCompletionSource began = new(TaskCreationOptions.RunContinuationsAsynchronously), mayEnd = new();
        Task Work()
        {
            began.SetResult();
            return mayEnd.Task;
        }

        var call = Text("kind") switch
        {
            "block" => Locks.RunAsync(Text("name"), _ => Work(), new LockOptions { Ttl = Time("ttl") }),
            "job" => Locks.RunOnceAsync(Text("name"), TimeSpan.FromHours(1), _ => Work(), new JobOptions { Ttl = Time("ttl") }),
            _ => Locks.Elect(Text("name"), (_, _) => Work(), Time("ttl")).Completion,
        };
        finishers[Text("as")] = () =>
        {
            mayEnd.SetResult();
            return call;
        };
        return await Done(await Task.WhenAny(began.Task, call));
    }

    private async Task<string> Terms()
    {
        int count = 0;
        await Within(Time("within"), () => Task.FromResult((count = terms[Text("election")]) >= (int)step["expect"]!));
        return $"{count}";
    }

    private string Elect()
    {
        var (name, fails) = (Text("as"), (int?)step["fails"] ?? 0);
        terms[name] = 0;
        var events = Channel.CreateUnbounded<string>();
        long last = 0;
        async Task Lead(LeaderTerm term, CancellationToken ended)
        {
            if (++terms[name] <= fails) throw new IOException();
            events.Writer.TryWrite(term.FencingToken > Interlocked.Exchange(ref last, term.FencingToken) ? "elected" : "an old term");
            await Cancellation(ended);
            // A process that resigns leads until its work has returned.
            if (!term.IsCurrent) events.Writer.TryWrite("lost");
        }

        try
        {
            elections[Text("as")] = (Locks.Elect(Text("name"), Lead, Time(step["ttl"])), events);
        }
        catch (ArgumentException failure)
        {
            events.Writer.Complete(failure);
            elections[Text("as")] = (null!, events);
        }
        return "ok";
    }

    private async Task<string> Leads()
    {
        var (election, events) = elections[Text("election")];
        var ended = election?.Completion ?? events.Reader.Completion;
        await Within(Time("within"), () => Task.FromResult(ended.IsFaulted || election!.IsLeader));
        if (ended.IsFaulted) await ended;
        return election!.IsLeader ? "yes" : "no";
    }

    private async Task<string> NextEvent()
    {
        string? found = null;
        await Within(Time("within"), () => Task.FromResult(elections[Text("election")].Events.Reader.TryRead(out found)));
        return found ?? "none";
    }

    private async Task<Inspection> Leader()
    {
        await foreach (var leader in Locks.ObserveLeaderAsync(Text("name"))) return leader;
        throw new InvalidOperationException("the observer has ended");
    }

    private async Task<string> ReadyNodes()
    {
        int ready = 0;
        await Within(Patience, async () => (ready = (await Locks.GetNodesAsync()).Count(node => node.IsReady)) == (int)step["expect"]!);
        return $"{ready}";
    }
}
