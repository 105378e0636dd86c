using System.Runtime.CompilerServices;
using System.Text;
using Bayou.Gateway.Protocol;

namespace Bayou.Gateway.Permissions;

/// <summary>
/// Checks the channel in a NATS Streaming client's request to subscribe, or in its delayed publish, before that leaves for another server. That server, such as
/// the active one beside a standby, does not know the client's permissions.
/// </summary>
internal static class ChannelRights
{
    private const int ChannelField = 2;

    /// <summary>Whether a subject is that of requests to subscribe.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static bool IsRequest(ReadOnlySpan<byte> subject) => subject.StartsWith("_STAN.sub."u8);

    /// <summary>Whether these rules would let a client subscribe to a channel.</summary>
    public static bool Allow(PublishRules rules, string clusterId, string channel) =>
        rules.AllowRequest(Encoding.UTF8.GetBytes($"_STAN.sub.{clusterId}"), Encoding.UTF8.GetBytes($"_STAN.sub.{clusterId}.{channel}"));

    /// <summary>Refuses a message, and returns true, if it names a channel that its publisher may not use.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static bool Refuse(in PublishedMessage message) =>
        message.Subject.StartsWith("_STAN."u8) && (IsRequest(message.Subject) ? RefuseRequest(message) : RefuseDelayed(message));

    /// <summary>The subject of a delayed publish ends in its delay, as in <c>orders/30s</c>, and so escapes a rule that denies the channel.</summary>
    [MethodImpl(MethodImplOptions.NoInlining)]
    private static bool RefuseDelayed(in PublishedMessage message)
    {
        var slash = message.Subject.IndexOf((byte)'/');
        if (slash < 0 || !message.Subject.StartsWith("_STAN.pub."u8))
        {
            return false;
        }

        if (message.Publisher is { Kind: ConnectionKind.Client, Rights: { } rights } client && !rights.AllowPublish(message.Subject[..slash]))
        {
            client.RefusePublish(message.Subject);
            return true;
        }

        // The permissions of a client beyond these are unknown here, and the next server would take it for checked.
        return message.Publisher is { Kind: ConnectionKind.Leaf or ConnectionKind.SuperCluster };
    }

    [MethodImpl(MethodImplOptions.NoInlining)]
    private static bool RefuseRequest(in PublishedMessage message)
    {
        if (message.Publisher is not { StreamingRights: { } rights } client)
        {
            // Without a publisher it may be a restricted user's, republished by a stream.
            return message.Publisher is null;
        }

        var reader = new ProtoReader(message.Payload);
        while (reader.TryNext())
        {
            if (reader.Field == ChannelField && reader.IsBytes)
            {
                byte[] named = [.. message.Subject, (byte)'.', .. reader.Bytes];
                if (!rights.AllowNaming(message.Subject, named))
                {
                    client.RefusePublish(message.Subject);
                    return true;
                }
            }
        }

        // The other server may be able to read on, and find a channel.
        return reader.IsMalformed;
    }
}
