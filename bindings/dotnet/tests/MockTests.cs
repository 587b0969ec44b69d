using System.Collections.Concurrent;
using System.Diagnostics;
using System.Reflection;

namespace Tests;

internal static class MockTests
{
    public static async Task Code_for_the_interface_runs_on_a_mock_and_on_the_service()
    {
        static async Task<(string Owner, string? Holder)> Work(ILockService locks)
        {
            await using var held = await locks.AcquireAsync("a", wait: Patience);
            await held.ExtendAsync(Patience);
            return (held.Token, (await locks.InspectAsync("a")).Holder);
        }

        var calls = new List<string>();
        var handle = Mock.Of<ILockHandle>((name, _) =>
        {
            calls.Add(name);
            return name switch { "get_Token" => "me", "DisposeAsync" => (object)default(ValueTask), _ => Task.CompletedTask };
        });
        Equal(("me", "you"), await Work(Mock.Of<ILockService>((name, _) =>
            name == "AcquireAsync" ? new ValueTask<ILockHandle>(handle) : Task.FromResult(new Inspection("you", null, null, null, 1, null, null)))));
        Equal("ExtendAsync get_Token DisposeAsync", string.Join(' ', calls));

        await using var provider = Competition.Provider(services => services.AddRedisDistributedLock("memory:"));
        var real = provider.GetRequiredService<ILockService>();
        var (owner, holder) = await Work(real);
        True(owner == holder && real == provider.GetRequiredService<LockService>());
        await using (await real.AcquireAllAsync(new[] { "a", "b" }))
        {
            True(await real.TryAcquireAsync("a", TimeSpan.FromMilliseconds(20)) is null && await real.TryAcquireAllAsync(new[] { "b", "c" }) is null);
        }
        Equal("a", await real.RunAsync("a", held => Task.FromResult(held.Name)));
        await real.RunAsync("a", held => held.ExtendAsync(Patience));
        True((await real.RunOnceAsync("job", Patience, _ => Task.CompletedTask)).Ran);
    }
}

internal static class SpanTests
{
    public static async Task Acquires_and_releases_are_spans_below_the_callers()
    {
        using var request = new Activity("request").Start();
        var spans = new ConcurrentQueue<string>();
        using var listener = new ActivityListener
        {
            ShouldListenTo = source => source.Name == "QuorumLock",
            Sample = (ref ActivityCreationOptions<ActivityContext> its) => its.Parent.TraceId == request.TraceId ? ActivitySamplingResult.AllData : ActivitySamplingResult.None,
            ActivityStopped = its =>
            {
                if (its.Parent == request) spans.Enqueue($"{its.OperationName.Split('.')[1]} {string.Join(' ', its.TagObjects.Select(tag => tag.Value))} {its.Status}");
            },
        };
        ActivitySource.AddActivityListener(listener);
        await using var service = Open();
        var locks = new DistributedLockService(service);

        using (var held = await service.AcquireAsync("a"))
        {
            await held.ExtendAsync(Patience);
            True(!await locks.TryAcquireLockAsync("a"));
        }
        True(await locks.TryAcquireLockAsync("b") && await locks.ReleaseLockAsync("b"));
        await Throws<LockException>(() => locks.ExecuteWithLockAsync("c", () =>
        {
            Equal(request, Activity.Current);
            return Break(service, "c");
        }));
        for (int i = 0; i < 2; i++) await service.RunOnceAsync("d", Patience, _ => Task.CompletedTask);
        Equal(request, Activity.Current);
        Equal("Acquire a True Unset, Extend a Unset, Acquire a False Unset, Release a Unset, Acquire b True Unset, Release b Unset, "
            + "Acquire c True Unset, Release c lost Error, Acquire d True Unset, Release d Unset, Acquire d False Unset", string.Join(", ", spans));
    }
}

/// <summary>Implements an interface at run time, as mocking libraries do.</summary>
public class Mock : DispatchProxy
{
    private Func<string, object?[]?, object?> answer = null!;

    public static T Of<T>(Func<string, object?[]?, object?> answer) where T : class
    {
        var made = Create<T, Mock>();
        ((Mock)(object)made).answer = answer;
        return made;
    }

    protected override object? Invoke(MethodInfo? targetMethod, object?[]? args) => answer(targetMethod!.Name, args);
}
