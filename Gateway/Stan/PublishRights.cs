using System.Text;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Routing;

namespace Bayou.Gateway.Stan;

/// <summary>
/// Checks that a client may publish to the channel that its message names. Permissions apply to NATS subjects, and the subject that the client used may be that
/// of another channel.
/// </summary>
internal sealed class PublishRights(string publishPrefix)
{
    private const int UsualBytes = 512;

    private readonly byte[] _prefix = Encoding.UTF8.GetBytes(publishPrefix + ".");

    /// <summary>On the publisher's read loop only.</summary>
    public bool Allow(in PublishedMessage message, ReadOnlySpan<byte> channel)
    {
        var length = _prefix.Length + channel.Length;
        if (message.Subject.Length == length && message.Subject.EndsWith(channel))
        {
            return true;
        }

        // A Bayou server of this cluster, such as a standby, has checked the channel of a delayed publish before it passed that on.
        if (message.Publisher is Peer { ChecksChannels: true } && message.Subject.IndexOf((byte)'/') == length && message.Subject[..length].EndsWith(channel))
        {
            return true;
        }

        // This server does not know the permissions of another server's client.
        if (message.Publisher is not { Kind: ConnectionKind.Client } client)
        {
            return false;
        }

        if (client.Rights is not { } permissions)
        {
            return true;
        }

        var subject = length <= UsualBytes ? stackalloc byte[length] : new byte[length];
        _prefix.CopyTo(subject);
        channel.CopyTo(subject[_prefix.Length..]);
        return permissions.AllowPublish(subject);
    }
}
