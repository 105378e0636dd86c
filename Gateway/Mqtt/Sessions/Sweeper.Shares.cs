using Bayou.Gateway.Mqtt.Stores;

namespace Bayou.Gateway.Mqtt.Sessions;

/// <summary>Keeps the members of shared subscriptions in step with their sessions, where a connection could not do so.</summary>
internal sealed partial class Sweeper
{
    /// <summary>
    /// Takes the messages back from members that have lost their connections, and takes out those whose sessions have ended. A session is saved before it
    /// joins, and both records are in one stream, so what is known of a session is never older than its membership.
    /// </summary>
    private void TendMembers(string key, SessionRecord share)
    {
        foreach (var member in share.Share!.Members)
        {
            var session = _sessions.GetValueOrDefault(member.Session);
            var isConnected = member.Server is { } server && server == session?.Session.Record?.Server
                && (server != owners.Server || shares.Has(key, member.Id));
            var stays = session?.SharedFilters.Contains(share.ClientId, StringComparer.Ordinal) == true;
            if (!isConnected && (member.Server is not null || !stays))
            {
                shares.Dismiss(share.ClientId, new Dismissal(member.Id, stays));
            }
        }
    }
}
