using System.Text;
using Bayou.Gateway.SystemServices.Monitoring;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Administration;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Messages;

namespace Bayou.Gateway.Stan;

/// <summary>Calls of grains to this gateway, each for the clients of one account.</summary>
internal sealed class GatewayObserver(Func<string, StanAccount> find, ClientList clients) : IGatewayObserver
{
    public Task<DeliveryOutcome> DeliverAsync(Delivery delivery) =>
        find(ChannelKey.Parse(delivery.Channel.Value).Account).Deliveries.DeliverAsync(delivery).AsTask();

    public Task<RequestOutcome> RequestAsync(string inbox, TimeSpan timeout)
    {
        var (account, subject) = StanKeys.Read(inbox);
        return find(account).Requests.RequestAsync(subject, timeout);
    }

    public Task EndSessionAsync(SessionInfo session)
    {
        var account = find(ChannelKey.Parse(session.Client.Value).Account);
        account.Sessions.Remove(session);
        if (session.IsCutOff)
        {
            account.Router.CutOff(Encoding.UTF8.GetBytes(StanKeys.Read(session.HeartbeatInbox).Subject));
        }

        return Task.CompletedTask;
    }

    public Task<ConnectedClient[]> ListClientsAsync(Dictionary<string, string> heartbeatInboxes, ReaderQuestion? question) => Task.FromResult(
        question is not null ? clients.List(question) : clients.List(
            from session in heartbeatInboxes
            let inbox = StanKeys.Read(session.Value)
            select (session.Key, inbox.Account, inbox.Subject)));

    public Task<ConnectedClient?> CloseClientAsync(string serverId, ulong cid, bool dryRun) => Task.FromResult(clients.Close(serverId, cid, dryRun));
}
