using Bayou.Gateway.Channels;

namespace Bayou.Gateway.Stan;

/// <summary>
/// Sender and channel of the last publish over a connection. The next one mostly has the same, which then are neither checked nor looked up again. On the
/// read loop of the connection only.
/// </summary>
internal sealed class PublishSource
{
    private byte[] _names = [];
    private int _clientEnd;
    private int _connIdEnd;
    private int _end;
    private SessionCache? _sessions;
    private int _removals;

    /// <summary>Publisher to the channel; set once <see cref="Matches"/> was true.</summary>
    public ChannelPublisher? Channel { get; private set; }

    /// <summary>Whether a publish has the same sender, whose session is open still, and the same channel.</summary>
    public bool Matches(in PubMsg publish, SessionCache sessions) =>
        sessions == _sessions
        && publish.Channel.SequenceEqual(_names.AsSpan(_connIdEnd, _end - _connIdEnd))
        && publish.ClientId.SequenceEqual(_names.AsSpan(0, _clientEnd))
        && publish.ConnId.SequenceEqual(_names.AsSpan(_clientEnd, _connIdEnd - _clientEnd))
        && !Channel!.IsForgotten
        && sessions.HasKeptAll(_removals);

    /// <summary>Takes what was found for a publish. The sender was looked up after <paramref name="removals"/> sessions had been removed.</summary>
    public void Take(in PubMsg publish, SessionCache sessions, int removals, ChannelPublisher channel)
    {
        _clientEnd = publish.ClientId.Length;
        _connIdEnd = _clientEnd + publish.ConnId.Length;
        _end = _connIdEnd + publish.Channel.Length;
        if (_names.Length < _end)
        {
            _names = new byte[Math.Max(_end, 2 * _names.Length)];
        }

        publish.ClientId.CopyTo(_names);
        publish.ConnId.CopyTo(_names.AsSpan(_clientEnd));
        publish.Channel.CopyTo(_names.AsSpan(_connIdEnd));
        (_sessions, _removals, Channel) = (sessions, removals, channel);
    }
}
