namespace Tests;

internal static class ExtendTests
{
    public static async Task A_lock_by_name_is_extended_and_never_shortened()
    {
        await using var servers = await Servers.Start(3);
        await using var service = Open(servers.Uris);
        await Ready(service);
        var locks = new DistributedLockService(service);
        True(await locks.TryAcquireLockAsync("a", 30) && await locks.ExtendLockAsync("a", 600));
        True(await Task.Run(() => locks.ExtendLockAsync("a", 1)));
        True((await service.InspectAsync("a")).Remaining > TimeSpan.FromSeconds(300));
        await Throws<OperationCanceledException>(() => locks.ExtendLockAsync("a", 60, new CancellationToken(canceled: true)));
        True(await locks.ReleaseLockAsync("a") && !await locks.ExtendLockAsync("a"));
    }

    public static async Task Only_the_holder_extends()
    {
        await using var service = Open();
        var locks = new DistributedLockService(service);
        True(!await locks.ExtendLockAsync("a"));
        Task<bool> other;
        using (ExecutionContext.SuppressFlow()) other = Task.Run(() => locks.TryAcquireLockAsync("a"));
        True(await other && !await new DistributedLockService(service).ExtendLockAsync("a"));
        True(!await locks.TryAcquireLockAsync("a") && !await locks.ExtendLockAsync("a"));

        True(await locks.TryAcquireLockAsync("broken"));
        await Break(service, "broken");
        True(!await locks.ExtendLockAsync("broken", 120) && await IsFree(service, "broken"));
    }

    public static async Task A_double_need_not_extend_and_a_mock_can()
    {
        IDistributedLockService old = new FourMethods();
        True((await Throws<NotSupportedException>(() => old.ExtendLockAsync("a"))).Message.Contains(nameof(FourMethods), StringComparison.Ordinal));
        True(await Mock.Of<IDistributedLockService>((name, _) => Task.FromResult(name == "ExtendLockAsync")).ExtendLockAsync("a"));
    }

    private sealed class FourMethods : IDistributedLockService
    {
        public Task<bool> TryAcquireLockAsync(string resourceId, int expiryInSeconds, CancellationToken cancellationToken) => Task.FromResult(false);

        public Task<bool> ReleaseLockAsync(string resourceId, CancellationToken cancellationToken) => Task.FromResult(false);

        public Task<T?> ExecuteWithLockAsync<T>(string resourceId, Func<Task<T>> function, int expiryInSeconds, CancellationToken cancellationToken) => Task.FromResult<T?>(default);

        public Task<bool> ExecuteWithLockAsync(string resourceId, Func<Task> action, int expiryInSeconds, CancellationToken cancellationToken) => Task.FromResult(false);
    }
}
