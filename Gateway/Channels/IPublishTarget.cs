using Bayou.Gateway.Protocol;
using Bayou.Records;

namespace Bayou.Gateway.Channels;

/// <summary>The way to one channel or stream, by which a sender with <see cref="RefusalNotes"/> sends a refused message again.</summary>
public interface IPublishTarget
{
    /// <summary>Null unless a message belongs here only for as long as the stream has its subject.</summary>
    ISubjectCapture? Capture => null;

    /// <summary>Adds a publish that the sender has counted as issued; false if it is not taken.</summary>
    bool TryAdd(StreamingConnection sender, in NewRecord message, ReadOnlySpan<byte> ackInbox);

    /// <summary>Has the added publishes sent.</summary>
    void SendSoon();

    /// <summary>Whether a leader answers now. A publish to a server that is still starting would be left in doubt.</summary>
    Task<bool> HasLeaderAsync();
}

/// <summary>A stream as the owner of its subjects, which it can lose while a message waits for it. Any thread.</summary>
public interface ISubjectCapture
{
    /// <summary>Whether it is being handed over to another cluster, for which it has to come to rest.</summary>
    bool IsMoving => false;

    bool Captures(ReadOnlySpan<byte> subject);

    /// <summary>
    /// Makes a waiting message one for the stream that captures its subject now. Returns the same if there is no such stream, and null if
    /// nothing is to be waited for.
    /// </summary>
    RefusedPublish? Redirect(RefusedPublish waiting, IPublisher publisher);
}
