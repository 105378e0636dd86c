using Bayou.Gateway.Channels;
using Bayou.Gateway.Routing;

namespace Bayou.Gateway.Stan;

/// <summary>
/// Caches the sender and channel of a connection's last publish. The next publish usually has the same, and then skips the checks and lookups. On the
/// connection's read loop only.
/// </summary>
internal sealed class PublishSource
{
    private byte[] _names = [];
    private int _clientEnd;
    private int _connIdEnd;
    private int _end;
    private SessionCache? _sessions;
    private int _removals;

    /// <summary>The connection, and the user that it has named. The publishes of another server are those of many users.</summary>
    private Connection? _connection;
    private PassedUser? _user;

    /// <summary>The gateway was registered after this read's bytes had arrived. That holds for all its publishes, and saves each a look at the clock.</summary>
    private bool _isRegistered;

    /// <summary>Publisher to the channel; set once <see cref="Matches"/> was true.</summary>
    public ChannelPublisher? Channel { get; private set; }

    /// <summary>Whether a publish has the same sender, whose session is open still, and the same channel.</summary>
    public bool Matches(in PubMsg publish, SessionCache sessions) =>
        sessions == _sessions
        && publish.Channel.SequenceEqual(_names.AsSpan(_connIdEnd, _end - _connIdEnd))
        && publish.ClientId.SequenceEqual(_names.AsSpan(0, _clientEnd))
        && publish.ConnId.SequenceEqual(_names.AsSpan(_clientEnd, _connIdEnd - _clientEnd))
        && !Channel!.IsForgotten
        && ReferenceEquals(_connection?.PassedUser, _user)
        && IsSessionOpen(sessions);

    /// <summary>Ends a read: the next publish checks the gateway's registration again.</summary>
    public void EndRead() => _isRegistered = false;

    /// <summary>Remembers a publish's sender and channel. The sender was looked up when the cache's removal counter was <paramref name="removals"/>.</summary>
    public void Take(in PubMsg publish, SessionCache sessions, int removals, ChannelPublisher channel, Connection? connection)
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
        (_connection, _user) = (connection, connection?.PassedUser);
    }

    private bool IsSessionOpen(SessionCache sessions)
    {
        if (_isRegistered)
        {
            return sessions.Removals == _removals;
        }

        _isRegistered = sessions.HasKeptAll(_removals);
        return _isRegistered;
    }
}
