using System.Net.Sockets;
using Bayou.Records;
using Bayou.Records.Network;

namespace Bayou.Hosting.Ports;

/// <summary>One ticket and the calls that were admitted while it was valid, so that they can end with it. Any thread.</summary>
internal sealed class TicketCalls
{
    private const int FewCalls = 16;

    private readonly Lock _gate = new();
    private readonly List<ISocket> _calls = [];
    private int _tidyAt = FewCalls;
    private bool _hasEnded;

    public Guid Ticket { get; } = new(Chance.SecretBytes(16));

    /// <summary>Remembers a call; false if the ticket's calls have ended.</summary>
    public bool TryAdd(ISocket caller)
    {
        lock (_gate)
        {
            if (_hasEnded)
            {
                return false;
            }

            // Links and Orleans do not report that they have closed a socket, so the closed ones are dropped whenever the list has doubled.
            if (_calls.Count >= _tidyAt)
            {
                _calls.RemoveAll(IsClosed);
                _tidyAt = Math.Max(FewCalls, 2 * _calls.Count);
            }

            _calls.Add(caller);
            return true;
        }
    }

    public void EndAll()
    {
        ISocket[] calls;
        lock (_gate)
        {
            (calls, _hasEnded) = ([.. _calls], true);
            _calls.Clear();
        }

        Array.ForEach(calls, static call => call.Reset());
    }

    private static bool IsClosed(ISocket call)
    {
        try
        {
            _ = call.Available;
            return false;
        }
        catch (Exception exception) when (exception is SocketException or ObjectDisposedException)
        {
            return true;
        }
    }
}
