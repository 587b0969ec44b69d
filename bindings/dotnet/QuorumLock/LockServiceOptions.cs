namespace QuorumLock;

public sealed partial record LockServiceOptions
{
    /// <summary>
    /// Gets the events for your log, on the thread pool. Without it, warnings and the first losses go to stderr.
    /// </summary>
    public Action<LockEvent>? OnEvent { get; set; }

    /// <summary>Whether <see cref="OnEvent"/> also gets a line for every call and every reply.</summary>
    public bool Debug { get; set; }

    /// <summary>
    /// Returns the password of the server with this name, for example a token of Entra ID. It is called on the thread
    /// pool, before each connect and once a minute. If it fails, the service keeps the last password.
    /// </summary>
    public Func<string, Task<string>>? PasswordProvider { get; set; }

    /// <summary>Whether <see cref="NodeTimeout"/> comes from a connection string.</summary>
    internal bool NodeTimeoutInherited { get; init; }
}
