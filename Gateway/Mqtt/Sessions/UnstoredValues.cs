using System.Globalization;
using System.Text;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Routing;
using Bayou.Records.Retries;

namespace Bayou.Gateway.Mqtt.Sessions;

/// <summary>
/// Keeps new subscriptions from missing a retained value that another server passes on before it stores it. A server makes known that it does so, and is then
/// asked before a subscription reads the retained messages. It answers once its values are stored. The question follows the subscription's interest on the
/// route, so later values come as new messages. While no server passes values on in this way, none is asked. Any thread.
/// </summary>
internal sealed class UnstoredValues(AccountStores stores, string server) : IInternalSubscriber, IDisposable
{
    private readonly Lock _gate = new();
    private readonly AwaitedReplies<string, bool> _asked = new();

    /// <summary>The servers that have not answered in time. They hold up no further subscription until they answer again.</summary>
    private readonly HashSet<string> _silent = new(StringComparer.Ordinal);

    /// <summary>The subscription by which other servers see that this one is to be asked; null while it is not.</summary>
    private InternalSubscription? _mark;
    private volatile Task? _announcing;
    private long _askedCount;

    /// <summary>The subject to subscribe this object to.</summary>
    public string Subject => SubjectOf(server);

    /// <summary>Completes when this server may pass values on before they are stored. Only the first call does something. Never fails.</summary>
    public Task AnnounceAsync()
    {
        if (_announcing is { } known)
        {
            return known;
        }

        // An answer shows that a server has seen the mark, and follows the interest of the subscriptions that it has begun without it.
        lock (_gate)
        {
            _mark ??= stores.Account.Router.Subscribe(Encoding.UTF8.GetBytes(MarkOf(server)), this, scope: InterestScope.Cluster);
            return _announcing ??= Task.Run(() => AskAsync(SubjectOf));
        }
    }

    /// <summary>Completes when the other servers have stored the values that they have passed on so far, or the time is up.</summary>
    public Task WhenStoredElsewhereAsync() => AskAsync(MarkOf);

    public void Dispose()
    {
        lock (_gate)
        {
            _announcing ??= Task.CompletedTask;
            if (_mark is not null)
            {
                stores.Account.Router.Unsubscribe(_mark);
            }
        }
    }

    void IInternalSubscriber.OnMessage(in PublishedMessage message)
    {
        switch (message.Publisher is { Kind: ConnectionKind.Route } ? Encoding.UTF8.GetString(message.Payload).Split(' ') : [])
        {
            case ["asks", var asker, var number] when stores.Publishers.HasSubscriber(SubjectOf(asker)):
                _ = AnswerAsync(asker, number);
                break;
            case ["stored", var other, var number]:
                lock (_gate)
                {
                    _silent.Remove(other);
                }

                _asked.Answer(number, true);
                break;
        }
    }

    void IInternalSubscriber.OnReadCompleted(IPublisher publisher)
    {
        // Nothing to flush: each message is acted on when it arrives.
    }

    private static string SubjectOf(string server) => $"$MQTT.server.values.{server}";

    private static string MarkOf(string server) => $"$MQTT.server.values.{server}.unstored";

    /// <summary>Asks each server that has subscribed to its subject of a kind. Those of earlier releases have none.</summary>
    private Task AskAsync(Func<string, string> subjectOf)
    {
        var servers = stores.Formats.ListOtherServers().FindAll(other => stores.Publishers.HasSubscriber(subjectOf(other)));
        lock (_gate)
        {
            _silent.RemoveWhere(other => !servers.Contains(other));
        }

        return Task.WhenAll(servers.Select(AskAsync));
    }

    private async Task AskAsync(string other)
    {
        var number = Interlocked.Increment(ref _askedCount).ToString(CultureInfo.InvariantCulture);
        using var asked = _asked.Expect(number);
        Send(other, "asks", number);
        lock (_gate)
        {
            if (_silent.Contains(other))
            {
                return;
            }
        }

        await ((Task)asked.Reply).WaitAsync(CallTimes.Of(stores.Time).StepTimeout, stores.Time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        lock (_gate)
        {
            if (!asked.Reply.IsCompleted)
            {
                _silent.Add(other);
            }
        }
    }

    private async Task AnswerAsync(string asker, string number)
    {
        await stores.Retained.WhenDispatchedAreStoredAsync();
        Send(asker, "stored", number);
    }

    private void Send(string other, string word, string number) =>
        stores.Publishers.SendWithHeaders(SubjectOf(other), headers: [], Encoding.UTF8.GetBytes($"{word} {server} {number}"));
}
