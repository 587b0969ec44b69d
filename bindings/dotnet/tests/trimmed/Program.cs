// tests/integration/languages/test_dotnet.py copies this into a new project, and trims that.
using QuorumLock;

using var host = new HostBuilder().ConfigureAppConfiguration(settings => settings.AddCommandLine(args))
    .ConfigureServices(services => services.AddRedisDistributedLock()).Build();
await host.StartAsync();
var service = host.Services.GetRequiredService<LockService>();
await service.RunOnceAsync("job", TimeSpan.FromHours(1), _ => Task.CompletedTask);
Console.WriteLine(await host.Services.GetRequiredService<IDistributedLockService>().TryAcquireLockAsync("a", 600));
Console.WriteLine((await service.GetJobHistoryAsync("job")).Runs[0].Outcome);
Console.WriteLine((await service.GetNodesAsync())[0].Kind);
