using System.Text;
using Bayou.Gateway.Channels;
using Bayou.Gateway.Mqtt.Stores;
using Bayou.Gateway.Mqtt.Topics;
using Bayou.Gateway.Protocol;
using Bayou.Records.Retries;
using Microsoft.Extensions.Logging;

namespace Bayou.Gateway.Mqtt.Sessions;

/// <summary>Publishes wills. No client is there to send one again, so the copies that find no room are handed back for the session to keep.</summary>
internal sealed partial class AccountStores
{
    /// <summary>Completes when the stores have answered, so that neither a stop nor the client's next retained message overtakes the will.</summary>
    /// <param name="will">The will, or the copies that are owed of one.</param>
    /// <param name="epoch">The epoch in the stored session. The will is not retained if a later connection has fenced that.</param>
    /// <returns>The will with the copies that are still owed; null for none.</returns>
    public async Task<WillRecord?> PublishAsync(WillRecord will, long epoch)
    {
        var retains = MqttHeaders.IsRetained(will.Headers);
        if (will.Owed is { } owed && retains && await Retained.ReadSequenceAsync(will.Subject) != owed.Retained)
        {
            return null;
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

        var waiting = refused.FindAll(static one => one is { CanWait: true, IsFinal: false });
        if (waiting.Count == 0 || refused.Exists(Retained.IsFenced))
        {
            return null;
        }

        var current = retains ? await Retained.ReadSequenceAsync(copies.Subject) : 0;
        return will with
        {
            Subject = copies.Subject,
            Headers = copies.Headers,
            Owed = new OwedCopies(waiting.Exists(Log.Stream.HasRefused), waiting.Exists(Retained.HasRefused), current, since),
        };
    }

    private static PublishedMessage MessageOf(WillRecord will) =>
        new() { Subject = Encoding.UTF8.GetBytes(will.Subject), Headers = will.Headers, Payload = will.Payload };

    private void Send(WillRecord will, WillCopies copies, bool retains, long epoch)
    {
        var message = MessageOf(will);
        if (will.Owed is null)
        {
            var dispatcher = Account.Router.CreateDispatcher(isOfClient: true);
            Publish(dispatcher, message, retains, fence: RetainedMessages.FenceOf(epoch), will: copies);
            dispatcher.Flush();
        }

        if (will.Owed is { ToRetain: true } owed)
        {
            var headers = RetainedMessages.InPlaceOf(owed.Retained) + HeldHeader.Line(DateTimeOffset.FromUnixTimeMilliseconds(owed.Since));
            Retained.Add(copies.Sender, message.Subject, message, headers);
        }

        if (will.Owed is { ToLog: true })
        {
            AddToLog(copies.Sender, message.Subject, message, id: []);
        }

        SendTouched(copies.Sender);
    }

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
