using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Metadata.Log;
using Bayou.Grains.Sessions;
using Bayou.Import;

namespace Bayou.Grains.Importing;

/// <summary>
/// Sessions of clients that were connected: a client whose NATS connection comes back goes on as if its server had only been
/// restarted.
/// </summary>
internal sealed class ImportedSessions(SessionEpoch epoch, ImportedRows rows)
{
    private readonly Dictionary<string, SessionState> _states = new(StringComparer.Ordinal);

    public void Add(SourceClient client) => _states.Add(client.Id, new SessionState
    {
        Epoch = epoch.Value,
        IsOpen = true,
        HeartbeatInbox = client.HeartbeatInbox,
        ConnIdHex = ConnId.FromBytes(client.ConnId.Span).Hex,
        Protocol = client.Protocol,
        PingInterval = client.PingInterval,
        PingMaxOut = client.PingMaxOut,
    });

    /// <summary>Adds a subscription's member to its session. The client keeps sending acks to the subject that its old server gave it.</summary>
    public void AddMember(string channel, SourceMember member, AckInbox inbox)
    {
        var state = _states[member.Client];
        state.Channels.Add(channel);
        state.AckInboxes[member.AckInbox] = inbox.ToString();
    }

    /// <summary>The rows from which the session grains load their state.</summary>
    public IEnumerable<PutRow> ToRows()
    {
        foreach (var (client, state) in _states.OrderBy(pair => pair.Key, StringComparer.Ordinal))
        {
            yield return rows.Make("session", typeof(ClientGrain), client, state);
            if (state.ConnIdHex.Length > 0)
            {
                yield return rows.Make("connid", typeof(ConnIdGrain), state.ConnIdHex, new ConnIdState { Client = client });
            }
        }
    }
}
