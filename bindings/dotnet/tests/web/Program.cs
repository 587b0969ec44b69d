// tests/integration/languages/test_dotnet.py copies this into a new project, and runs three instances in one directory.
global using QuorumLock;
using Examples;

var builder = WebApplication.CreateBuilder(args);
builder.Services.AddRedisDistributedLock();
builder.Services.AddHealthChecks().AddDistributedLock();
var app = builder.Build();
app.MapHealthChecks("/health");
app.MapGet("/run/{pattern}/{file}", (int pattern, string file, IDistributedLockService locks, CancellationToken cancellationToken) =>
    new Patterns(locks, new Work(file)).Run(pattern, cancellationToken));
app.Run();

/// <summary>Work that fails if two processes do it at once. Each run adds a letter to its file.</summary>
internal sealed record Work(string Result) : IWork
{
    public bool IsDone => File.Exists(Result);

    public async Task RunAsync()
    {
        using var inside = new FileStream($"{Result}.inside", FileMode.CreateNew, FileAccess.Write, FileShare.None, 1, FileOptions.DeleteOnClose);
        do await Task.Delay(20);
        while (File.Exists("pause"));
        await File.AppendAllTextAsync(Result, "x");
    }
}
