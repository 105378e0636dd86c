using Bayou.Gateway.Settings;
using Microsoft.AspNetCore.Connections;

namespace Bayou.Gateway.Transports.Sockets;

/// <summary>
/// The callers of a port that have not said who they are. When it is full, the one that has waited longest is closed, and never the newcomer: a real caller
/// speaks at once, so callers that say nothing displace only each other. Any thread.
/// </summary>
/// <param name="options">Give the number of places, or the sockets of which they take a small part.</param>
public sealed class HandshakeLimiter(GatewayOptions options)
{
    private const int PartOfSockets = 16;
    private const int FewestPlaces = 8;
    private const int MostPlaces = 1024;

    private readonly int _places =
        options.MaxSilentCallers > 0 ? options.MaxSilentCallers : Math.Clamp(options.MaxSockets / PartOfSockets, FewestPlaces, MostPlaces);

    private readonly LinkedList<Action> _waiting = [];
    private readonly Lock _gate = new();

    /// <summary>Gives a caller a place; <paramref name="close"/> is called if it loses that to a later one.</summary>
    public HandshakeSlot Enter(Action close)
    {
        LinkedListNode<Action> place;
        Action? displaced = null;
        lock (_gate)
        {
            place = _waiting.AddLast(close);
            if (_waiting.Count > _places)
            {
                displaced = _waiting.First!.Value;
                _waiting.RemoveFirst();
            }
        }

        displaced?.Invoke();
        return new HandshakeSlot(this, place);
    }

    /// <summary>Middleware that gives each connection a place, which its handler finds among the features.</summary>
    internal ConnectionDelegate Hold(ConnectionDelegate next) => async connection =>
    {
        var place = Enter(connection.Abort);
        connection.Features.Set(place);
        try
        {
            await next(connection);
        }
        finally
        {
            place.Leave();
        }
    };

    internal void Remove(LinkedListNode<Action> place)
    {
        lock (_gate)
        {
            if (place.List is not null)
            {
                _waiting.Remove(place);
            }
        }
    }
}

/// <summary>The place of one caller in a <see cref="HandshakeLimiter"/>.</summary>
public sealed class HandshakeSlot
{
    private readonly HandshakeLimiter _handshakes;
    private readonly LinkedListNode<Action> _place;

    internal HandshakeSlot(HandshakeLimiter handshakes, LinkedListNode<Action> place) => (_handshakes, _place) = (handshakes, place);

    /// <summary>Frees the place, because the caller is known or gone. May be called again.</summary>
    public void Leave() => _handshakes.Remove(_place);
}
