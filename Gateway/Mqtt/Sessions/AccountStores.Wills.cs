using System.Text;
using Bayou.Gateway.Channels;
using Bayou.Gateway.Mqtt.Packets;
using Bayou.Gateway.Mqtt.Stores;
using Bayou.Gateway.Mqtt.Topics;
using Bayou.Gateway.Protocol;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Shared.Headers;
using Bayou.Records.Retries;
using Microsoft.Extensions.Logging;

namespace Bayou.Gateway.Mqtt.Sessions;

/// <summary>Publishes wills. No client is there to send one again, so the copies that are not stored are handed back for the session to keep.</summary>
internal sealed partial class AccountStores
{
    private const int LongestRepeatMilliseconds = 120_000;

    /// <summary>Completes when the stores have answered, so that neither a stop nor the client's next retained message overtakes the will.</summary>
    /// <param name="will">The will, or the copies that are owed of one.</param>
    /// <param name="epoch">The epoch in the stored session. The will is not retained if a later connection has fenced that.</param>
    /// <param name="isRepeated">Whether a server has taken it before, and has failed to say how far it came.</param>
    /// <returns>The will with the copies that wait for room, or still taken if a store has failed; null if it is done with.</returns>
    public async Task<WillRecord?> PublishAsync(WillRecord will, long epoch, bool isRepeated = false)
    {
        var retains = MqttRetainHeader.IsSet(will.Headers);
        if (retains && (isRepeated || will.Owed is not null))
        {
            // The device may be back under another client id. But an earlier try may also have stored this very will, and not its other copy.
            var newer = await FindNewerValuesAsync(will);
            if (newer.Exists(value => !value.AsSpan().SequenceEqual(will.Payload)))
            {
                return null;
            }

            will = newer.Count > 0 && will.Owed is { } owed ? will with { Owed = owed with { ToRetain = false } } : will;
        }

        var since = will.Owed?.Since ?? Sessions.Now;
        var final = retains && will.Owed is null ? FindFinalSubject(Encoding.UTF8.GetBytes(will.Subject)) : null;
        will = final is null ? will : will with { Subject = Encoding.UTF8.GetString(final) };
        var copies = new WillCopies { Subject = will.Subject, Headers = will.Headers };
        if (final is not null)
        {
            // A subscription that begins at any server meanwhile then gets it as a retained message or as a new one.
            Retained.Add(copies.Sender, final, MessageOf(will), RetainedMessages.FenceOf(epoch));
            SendTouched(copies.Sender);
            await copies.Sender.WhenPublishesCompletedAsync().WaitAsync(CallTimes.Of(Time).StepTimeout / 2, Time)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
        else if (retains && will.Owed is null)
        {
            await Unstored.AnnounceAsync();
        }

        Send(will, copies, retains && final is null, epoch);
        await copies.Sender.WhenPublishesCompletedAsync().WaitAsync(PublishBacklog.Timeout, Time);
        var refused = copies.Sender.Refusals!.TakeAll() ?? [];
        if (will.Owed is { ToRetain: true } && !refused.Exists(Retained.HasRefused))
        {
            LateValues.Announce(will.Subject, new HeldSince(will.Owed.Retained, DateTimeOffset.FromUnixTimeMilliseconds(since)));
        }

        if (refused.Exists(one => one.IsFinal && !Retained.IsFenced(one)))
        {
            Account.Counts.Count(Account.Name, "mqtt.message_size");
            LogNeverFits(_logger, GoQuote.Quote(Encoding.UTF8.GetBytes(copies.Subject)), Account.Name);
        }

        var waiting = refused.FindAll(static one => !one.IsFinal);
        if (waiting.Count == 0 || refused.Exists(Retained.IsFenced))
        {
            return null;
        }

        // After a failure the whole try is repeated. If a store keeps failing, only its copy stays owed, so that subscribers are left in peace.
        if (waiting.Exists(static one => !one.CanWait) && (will.Owed is not null || Sessions.Now - will.TakenAt < LongestRepeatMilliseconds))
        {
            return will with { IsTaken = will.Owed is null };
        }

        var current = retains ? (await Retained.FindAsync(copies.Subject))?.Sequence ?? 0 : 0;
        return will with
        {
            IsTaken = false,
            Subject = copies.Subject,
            Headers = copies.Headers,
            Owed = new OwedCopies(waiting.Exists(Log.Stream.HasRefused), waiting.Exists(Retained.HasRefused), current, since),
        };
    }

    /// <summary>Publishes the will of a client that is back. Throws if a store has failed and another try is worth a refusal of that client.</summary>
    /// <returns>False if copies are given up, since a stream that stays full, broken or silent would otherwise lock the client out.</returns>
    public async Task<bool> TryPublishLastAsync(WillRecord will, long epoch, bool isRepeated)
    {
        try
        {
            var owed = await PublishAsync(will, epoch, isRepeated);
            if (owed is null)
            {
                return true;
            }

            if (owed.IsTaken)
            {
                throw new MqttException(ReasonCode.ServerUnavailable, "a stream of MQTT has failed to store the will of the client's last connection");
            }
        }
        catch (TimeoutException) when (Sessions.Now - will.TakenAt >= LongestRepeatMilliseconds)
        {
            // A stream that stays silent counts as one that keeps failing.
        }

        LogGivenUp(_logger, GoQuote.Quote(Encoding.UTF8.GetBytes(will.Subject)), Account.Name);
        return false;
    }

    private static PublishedMessage MessageOf(WillRecord will) =>
        new() { Subject = Encoding.UTF8.GetBytes(will.Subject), Headers = will.Headers, Payload = will.Payload };

    /// <summary>The values that were retained since the first try, under any subject that the will may have. An empty one stands for none.</summary>
    private async Task<List<byte[]>> FindNewerValuesAsync(WillRecord will)
    {
        if (will.Owed is { } owed)
        {
            var current = await Retained.FindAsync(will.Subject);
            return (current?.Sequence ?? 0) == owed.Retained ? [] : [current?.Payload ?? []];
        }

        var subjects = Account.Router.Tree.FindDestinations(Encoding.UTF8.GetBytes(will.Subject)).Where(static one => MayStore(one.Subject));
        var values = await Task.WhenAll(subjects.Select(one => Retained.FindAsync(Encoding.UTF8.GetString(one.Subject)).AsTask()));
        return [.. values.OfType<StoredMessage>().Where(value => value.Timestamp / 1_000_000 > will.TakenAt).Select(static value => value.Payload)];
    }

    private void Send(WillRecord will, WillCopies copies, bool retains, long epoch)
    {
        var message = MessageOf(will);
        var id = will.Id == 0 ? [] : MqttHeaders.OwnIdOf(will.Id);
        if (will.Owed is null)
        {
            if (id.Length > 0 && MqttHeaders.ReadQos(will.Headers) == 2)
            {
                // Inboxes and the streams of users know a repetition only by this header.
                message = message with { Headers = HeaderBlock.Rewrite(will.Headers, HeaderBlock.Line(MqttHeaders.MessageId, id)) };
            }

            var dispatcher = Account.Router.CreateDispatcher(isOfClient: true);
            Publish(dispatcher, message, retains, id, RetainedMessages.FenceOf(epoch), copies);
            dispatcher.Flush();
        }

        if (will.Owed is { ToRetain: true } owed)
        {
            var headers = RetainedMessages.InPlaceOf(owed.Retained) + HeldHeader.Line(DateTimeOffset.FromUnixTimeMilliseconds(owed.Since));
            Retained.Add(copies.Sender, message.Subject, message, headers);
        }

        if (will.Owed is { ToLog: true, Since: var since })
        {
            var headers = HeldHeader.AddIfExpiring(message.Headers, DateTimeOffset.FromUnixTimeMilliseconds(since));
            AddToLog(copies.Sender, message.Subject, message with { Headers = headers }, id);
        }

        SendTouched(copies.Sender);
    }

    [LoggerMessage(3436, LogLevel.Warning, "The MQTT will on {Subject} in account {Account} is dropped: it cannot be stored, and its client is back")]
    private static partial void LogGivenUp(ILogger logger, string subject, string account);

    [LoggerMessage(3437, LogLevel.Warning, "The MQTT will on {Subject} in account {Account} is not stored, since a stream of MQTT can never take it")]
    private static partial void LogNeverFits(ILogger logger, string subject, string account);

    /// <summary>The copies of a will on their way to the stores.</summary>
    internal sealed class WillCopies
    {
        public StreamingConnection Sender { get; } = new() { Refusals = new RefusalNotes { Ticket = 0 } };

        /// <summary>The subject that the account's mappings have given it.</summary>
        public required string Subject { get; set; }

        /// <summary>Its headers in the log, which name the queue groups that have got it.</summary>
        public required byte[] Headers { get; set; }
    }
}
