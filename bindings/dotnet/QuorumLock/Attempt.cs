using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using static QuorumLock.Native;

namespace QuorumLock;

/// <summary>
/// One call of TryAcquireLockAsync. A release has only a name, so this finds the owner that the library's table needs.
/// </summary>
/// <remarks>
/// The code after the call sees its attempt in an <see cref="AsyncLocal{T}"/>. If an async helper makes the call, the
/// helper's caller does not. So a winner also leaves a note of its owner where that caller will look: at the caller's
/// own last attempt, or else at the execution context with which the helper began. Other callers may share either, so a
/// note never selects a lock that is held. It only keeps a late release away from the next holder's.
/// </remarks>
internal sealed class Attempt
{
    private const int RememberedNames = 1000;
    private const ulong Nobody = 0;
    private const int Won = 1, Over = 2; // Until then, the state is 0.
    private static readonly AsyncLocal<ImmutableDictionary<Key, Attempt>?> Latest = new();
    private static readonly ConditionalWeakTable<ExecutionContext, Dictionary<Key, StrongBox<ulong>>> NotesOfContexts = new();
    private static ulong lastOwner;
    private readonly StrongBox<ulong> note = new();
    private readonly StrongBox<ulong>? noteOfEarlier;
    private readonly StrongBox<ulong>? noteOfContext;
    private Attempt? earlier;
    private int state;

    /// <summary>An async method cannot change its caller's context, so the caller of this must not be one.</summary>
    public Attempt(Key key)
    {
        var known = Latest.Value ?? ImmutableDictionary<Key, Attempt>.Empty;
        earlier = known.GetValueOrDefault(key);
        (noteOfEarlier, noteOfContext) = (earlier?.note, earlier is null ? NoteOfContext(key) : earlier.noteOfContext);
        while (earlier?.state == Over) earlier = earlier.earlier;
        if (known.Count >= 2 * RememberedNames) known = known.OrderByDescending(each => each.Value.Owner).Take(RememberedNames).ToImmutableDictionary();
        Latest.Value = known.SetItem(key, this);
    }

    public ulong Owner { get; } = Interlocked.Increment(ref lastOwner);

    /// <summary>Whose lock the caller means. It may be an owner without a lock. Only a release uses the attempt up.</summary>
    public static ulong FindOwner(Key key, Func<string, ulong, bool> holds, bool releases)
    {
        var last = Latest.Value?.GetValueOrDefault(key);
        for (var each = last; each is not null; each = each.earlier)
        {
            if (Interlocked.CompareExchange(ref each.state, releases ? Over : Won, Won) != Won) continue;
            if (releases) each.ChangeNotes(its => Interlocked.CompareExchange(ref its.Value, Nobody, each.Owner));
            return each.Owner;
        }
        var found = last?.note ?? NoteOfContext(key) ?? new(Nobody);
        ulong noted = releases ? Interlocked.Exchange(ref found.Value, Nobody) : Interlocked.Read(ref found.Value);
        if (noted == Nobody) return last is null ? QL_ANY_OWNER : Nobody;
        return holds(key.Name, noted) ? QL_ANY_OWNER : noted;
    }

    public void End(bool won)
    {
        if (won)
        {
            earlier = null; // Its lock has expired.
            ChangeNotes(its => Interlocked.Exchange(ref its.Value, Owner));
        }
        Volatile.Write(ref state, won ? Won : Over);
    }

    private static StrongBox<ulong>? NoteOfContext(Key key)
    {
        if (ExecutionContext.Capture() is not { } context) return null;
        var notes = NotesOfContexts.GetValue(context, _ => new());
        lock (notes)
        {
            if (notes.TryGetValue(key, out var found)) return found;
            if (notes.Count >= RememberedNames) notes.Clear();
            return notes[key] = new();
        }
    }

    private void ChangeNotes(Action<StrongBox<ulong>> change)
    {
        if (noteOfEarlier is not null) change(noteOfEarlier);
        if (noteOfContext is not null) change(noteOfContext);
    }

    /// <summary>A name in the table of one <see cref="DistributedLockService"/>.</summary>
    public readonly record struct Key(long Table, string Name);
}
