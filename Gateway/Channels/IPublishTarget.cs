using Bayou.Records;

namespace Bayou.Gateway.Channels;

/// <summary>The way to one channel or stream, by which a sender with <see cref="RefusalNotes"/> sends a refused message again.</summary>
public interface IPublishTarget
{
    /// <summary>How often the stream has given up subjects. A message that it has refused before may belong to another stream by now, or to none.</summary>
    int SubjectLosses => 0;

    /// <summary>Adds a publish that the sender has counted as issued; false if it is not taken.</summary>
    bool TryAdd(StreamingConnection sender, in NewRecord message, ReadOnlySpan<byte> ackInbox);

    /// <summary>Has the added publishes sent.</summary>
    void SendSoon();

    /// <summary>Whether a leader answers now. A publish to a server that is still starting would be left in doubt.</summary>
    Task<bool> HasLeaderAsync();
}
