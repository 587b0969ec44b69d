using static QuorumLock.Native;

namespace QuorumLock;

/// <summary>
/// A call failed, and the message says what each server replied. A wrong argument is an <see cref="ArgumentException"/>
/// instead, and a closed service an <see cref="ObjectDisposedException"/>.
/// </summary>
public sealed class LockException : Exception
{
    /// <summary>Makes an exception, for example for a mock.</summary>
    /// <param name="code">Why the call failed.</param>
    /// <param name="message">The same in words.</param>
    public LockException(LockError code, string message) : base(message) => Code = code;

    /// <summary>Why the call failed.</summary>
    public LockError Code { get; }

    /// <summary>What each server replied, if servers were asked.</summary>
    public IReadOnlyList<NodeReport> Nodes { get; init; } = Array.Empty<NodeReport>();

    /// <summary>For <see cref="LockError.Contended"/>: when the holder's lock expires unless it is extended.</summary>
    public TimeSpan? HolderRemaining { get; init; }

    internal static Exception Of(in ql_error error, Parameters parameters) =>
        new LockException(error.code, Arguments.Decode(error.message)).Translate(parameters, Arguments.Decode(ql_argument_in(error)));

    /// <summary>The exception that .NET has for this error, if it has one.</summary>
    internal Exception Translate(Parameters parameters, string argument, CancellationToken cancellationToken = default) => Code switch
    {
        LockError.InvalidArgument or LockError.DuplicateNode => new ArgumentException(Message, parameters.Of(argument)),
        LockError.Cancelled => new OperationCanceledException(Message, cancellationToken),
        LockError.Closed => new ObjectDisposedException(nameof(LockService), Message),
        _ => this,
    };
}
