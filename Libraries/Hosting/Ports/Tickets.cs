using System.Buffers.Binary;
using System.Net.Sockets;
using System.Security.Cryptography;
using System.Text;
using Bayou.Links;
using Bayou.Records;
using Bayou.Records.Network;

namespace Bayou.Hosting.Ports;

/// <summary>
/// Issues a ticket to each server that has logged in, and remembers the calls that were admitted with it. When the tickets are renewed, a server that is
/// issued a new one keeps its calls: Orleans notices no message that a closed connection has lost, so a request would wait for its timeout. Any thread.
/// </summary>
/// <remarks>
/// A ticket is four bytes that stand for its holder, and twelve of their signature. So no list of tickets is kept. A holder's name is
/// <see cref="Gateway.Peers.Routes.RoutePeer.Holder"/>, not a bare id.
/// </remarks>
internal sealed class Tickets
{
    private const int FewCalls = 16;
    private const int TicketLength = 16;

    private readonly Lock _gate = new();
    private readonly List<Call> _calls = [];

    /// <summary>The holders whose calls a renewal has ended, until they log in again.</summary>
    private readonly HashSet<int> _shutOut = [];

    /// <summary>Outlasts renewals. Without it a caller could choose an id with the hash of an honest server, and so keep its calls.</summary>
    private readonly byte[] _holderKey;
    private byte[] _key = NewKey();
    private long _round;
    private int _tidyAt = FewCalls;

    public Tickets() => _holderKey = SHA256.HashData(_key);

    /// <summary>Returns the ticket of a server whose login holds now. Its calls under earlier tickets go on.</summary>
    public Guid Issue(string holderName)
    {
        var holder = HolderOf(holderName);
        lock (_gate)
        {
            _shutOut.Remove(holder);
            foreach (var call in _calls.Where(call => call.Holder == holder))
            {
                call.Round = _round;
            }

            return Sign(holder);
        }
    }

    /// <summary>Refuses all tickets that were issued so far. Returns the new round, for <see cref="EndCallsBefore"/>.</summary>
    public long Renew()
    {
        lock (_gate)
        {
            _key = NewKey();
            return ++_round;
        }
    }

    /// <summary>Admits a call whose preamble has a valid ticket, and returns its kind; null for any other.</summary>
    public PortUse? Admit(ReadOnlySpan<byte> preamble, ISocket caller)
    {
        var holder = BinaryPrimitives.ReadInt32LittleEndian(preamble[^TicketLength..]);
        lock (_gate)
        {
            var use = PortPreamble.Read(preamble, Sign(holder));
            if (use is not null)
            {
                Remember(caller, holder);
            }

            return use;
        }
    }

    /// <summary>Remembers a call that needed no ticket, so that the next renewal ends it.</summary>
    public void AdmitWithout(ISocket caller)
    {
        lock (_gate)
        {
            Remember(caller, holder: null);
        }
    }

    /// <summary>Remembers a call of this server to another one, which ends together with the calls of that server.</summary>
    /// <exception cref="IOException">Those have been ended. Links and Orleans keep the address, and would connect again at once.</exception>
    public void NoteCallTo(string holderName, ISocket call)
    {
        var holder = HolderOf(holderName);
        lock (_gate)
        {
            if (_shutOut.Contains(holder))
            {
                throw new IOException("it has not logged in since the credentials of the routes were changed");
            }

            Remember(call, holder);
        }
    }

    /// <summary>Ends the calls of all servers that have not been issued a ticket since this round began.</summary>
    public void EndCallsBefore(long round)
    {
        List<Call> ended;
        lock (_gate)
        {
            _shutOut.UnionWith(_calls.Where(call => call.Round < round).Select(static call => call.Holder).OfType<int>());
            ended = _calls.FindAll(IsOver);
            _calls.RemoveAll(IsOver);
        }

        ended.ForEach(static call => call.Socket.Reset());

        bool IsOver(Call call) => call.Holder is { } holder ? _shutOut.Contains(holder) : call.Round < round;
    }

    private static byte[] NewKey() => Chance.SecretBytes(HMACSHA256.HashSizeInBytes);

    private static bool IsClosed(Call call)
    {
        try
        {
            _ = call.Socket.Available;
            return false;
        }
        catch (Exception exception) when (exception is SocketException or ObjectDisposedException)
        {
            return true;
        }
    }

    private int HolderOf(string holderName) => BinaryPrimitives.ReadInt32LittleEndian(HMACSHA256.HashData(_holderKey, Encoding.UTF8.GetBytes(holderName)));

    private Guid Sign(int holder)
    {
        Span<byte> signed = stackalloc byte[sizeof(int) + HMACSHA256.HashSizeInBytes];
        BinaryPrimitives.WriteInt32LittleEndian(signed, holder);
        HMACSHA256.HashData(_key, signed[..sizeof(int)], signed[sizeof(int)..]);
        return new Guid(signed[..TicketLength]);
    }

    private void Remember(ISocket caller, int? holder)
    {
        // Links and Orleans do not report that they have closed a socket, so the closed ones are dropped whenever the list has doubled.
        if (_calls.Count >= _tidyAt)
        {
            _calls.RemoveAll(IsClosed);
            _tidyAt = Math.Max(FewCalls, 2 * _calls.Count);
        }

        _calls.Add(new Call(caller, holder) { Round = _round });
    }

    private sealed record Call(ISocket Socket, int? Holder)
    {
        /// <summary>The last round in which the holder was known to be logged in.</summary>
        public long Round { get; set; }
    }
}
