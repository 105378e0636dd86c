using Bayou.Grains.Interfaces.Streams;

namespace Bayou.Grains.ChannelReplicas;

/// <summary>Removes single messages from a stream, on its leader.</summary>
internal static class MessageRemoval
{
    /// <summary>Completes when the log has the removal; false if the stream had none of them.</summary>
    public static async Task<bool> RemoveAsync(ChannelReplica channel, ulong[] sequences, bool isErasure)
    {
        var held = await channel.QueryAsync(machine => Array.FindAll(sequences, sequence => machine.Holds(sequence)));
        var found = held.Select(sequence => MessageLookup.Read(channel, sequence)).OfType<StoredMessage>()
            .Select(static message => (Subject: message.EncodeSubject(), message.Sequence)).ToList();
        return found.Count > 0 && await channel.RemoveAsync(stream => (ulong)found.Count(one => stream.Delete(one.Subject, one.Sequence, isErasure))) > 0;
    }
}
