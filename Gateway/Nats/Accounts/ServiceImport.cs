using System.Text;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Routing;
using Bayou.Gateway.Settings;
using Bayou.Records;
using Microsoft.AspNetCore.Http;

namespace Bayou.Gateway.Accounts;

/// <summary>
/// A service of another account under a local subject. Forwards requests to the exporting account, and arranges for the replies to come back.
/// </summary>
internal sealed class ServiceImport(AccountTable accounts, Account importer, Account exporter, ImportOptions options) : IForwarder
{
    private static ReadOnlySpan<byte> AckPrefix => "$JS.ACK."u8;

    private readonly SubjectRenaming _renaming = SubjectRenaming.Of(options);

    /// <summary>For an import that names the acks of a stream by their short subjects: the patterns of the long ones.</summary>
    private readonly byte[][] _longAcks = TranslateAcks(SubjectRenaming.Of(options));
    private InternalSubscription[] _ofLongAcks = [];
    private volatile bool _hasEnded;

    public ImportOptions Options { get; } = options;

    /// <summary>Export that the answers come from.</summary>
    public ExportOptions Export { get; set; } = new();

    /// <summary>The subscription that receives the requests in the importer's account.</summary>
    public InternalSubscription? Subscription { get; private set; }

    public bool TakesProbes => true;

    /// <summary>Whether the account has lost this import. Requests that are still open get no more answers then.</summary>
    public bool HasEnded => _hasEnded;

    public void Begin()
    {
        accounts.Arrivals.Note(exporter);
        exporter.Replies.Listen();
        Subscription = importer.Router.Subscribe(_renaming.Here, this, InterestScope.OwnClients);
        _ofLongAcks = Array.ConvertAll(_longAcks, pattern => importer.Router.Subscribe(pattern, new LongAcks(this, importer), InterestScope.OwnClients));
    }

    public void End()
    {
        _hasEnded = true;
        importer.Router.Unsubscribe(Subscription!);
        Array.ForEach(_ofLongAcks, importer.Router.Unsubscribe);
    }

    /// <summary>Whether this import, as it is written, covers a subject in the importer's account.</summary>
    public bool Takes(ReadOnlySpan<byte> subject) => Wildcards.Matches(_renaming.Here, subject);

    /// <summary>Whether this import leads to a subject of an account.</summary>
    public bool LeadsTo(Account account, ReadOnlySpan<byte> subject) => account == exporter && Wildcards.Matches(_renaming.There, subject);

    /// <summary>Whether a subject is the long form of an ack that this import covers.</summary>
    public bool TakesLongAck(ReadOnlySpan<byte> subject)
    {
        foreach (var pattern in _longAcks)
        {
            if (Wildcards.Matches(pattern, subject))
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>
    /// Whether a message from another account keeps its reply subject. A JetStream message does: its reply subject identifies it, and is where clients send the
    /// ack.
    /// </summary>
    public static bool KeepsReply(ReadOnlySpan<byte> replyTo) => replyTo.IsEmpty || replyTo.StartsWith(AckPrefix);

    public PublishOutcome Forward(in PublishedMessage message, MessageDispatcher dispatcher) =>
        _renaming.TrySend(message.Subject, out var subject) ? Forward(message, subject, dispatcher) : default;

    private static byte[][] TranslateAcks(SubjectRenaming renaming) => renaming.Here.AsSpan().SequenceEqual(renaming.There)
        ? Array.ConvertAll(LongAckSubjects.TranslatePattern(Encoding.UTF8.GetString(renaming.Here)), Encoding.UTF8.GetBytes)
        : [];

    /// <summary>Whether one stream captures both subjects. The second is matched only if a stream captures the first, to spare mirrors the cost.</summary>
    private static bool ShareStream(SubjectTree tree, ReadOnlySpan<byte> subject, ReadOnlySpan<byte> other)
    {
        foreach (var taker in tree.Match(subject).Internals)
        {
            if (!taker.TakesImports)
            {
                continue;
            }

            foreach (var owner in tree.Match(other).Internals)
            {
                if (owner.Subscriber == taker.Subscriber)
                {
                    return true;
                }
            }
        }

        return false;
    }

    private PublishOutcome Forward(in PublishedMessage message, ReadOnlySpan<byte> subject, MessageDispatcher dispatcher)
    {
        // Mappings can close a loop that the imports alone do not have. As in nats-server, a request passes each export once.
        if (dispatcher.HasPassed(exporter.Router, Export))
        {
            return default;
        }

        if (Export.AllowsTrace)
        {
            dispatcher.Trace?.OnImported(exporter.Name, message.Subject, subject);
        }

        if (dispatcher.Trace is { IsProbe: true })
        {
            return Export.AllowsTrace ? dispatcher.Forward(exporter.Router, message, subject, [], message.Headers, Export, allowsTrace: true) : default;
        }

        var isRenamed = !KeepsReply(message.ReplyTo);
        var isBatch = ServiceReplies.LengthOfShared(message.ReplyTo) < message.ReplyTo.Length;
        var isShared = Options.IsShared && !message.IsAnonymous;
        var measurement = isBatch ? null : ServiceMeasurement.Begin(message, Export, exporter, isShared, accounts, dispatcher);
        var replyTo = isRenamed ? exporter.Replies.Expect(importer.Replies, message.ReplyTo, Export, this, measurement) : message.ReplyTo;
        var isDenied = !message.StoredSubject.IsEmpty && ReachesOwner(subject, message.StoredSubject) && !importer.SendsTo(exporter, message.StoredSubject);
        var request = isDenied ? DeniedSubjects.Mark(message) : message;
        var headers = RequestInfo.Add(request, importer, accounts, Options.IsShared);
        var outcome = dispatcher.Forward(exporter.Router, request, subject, replyTo, headers, Export, Export.AllowsTrace, Options.IsShared);
        if (message.ReplyTo.IsEmpty)
        {
            measurement?.Fail(StatusCodes.Status400BadRequest, "Bad Request");
        }
        else if (isRenamed && outcome.ReceiverCount == 0)
        {
            exporter.Replies.Forget(replyTo);
            measurement?.Fail(StatusCodes.Status503ServiceUnavailable, "Service Unavailable");
        }

        return outcome;
    }

    /// <summary>
    /// Whether a stream that takes a consumer's delivery also captures its stored subject. The importer chooses that subject, and could replace the messages
    /// of others with it.
    /// </summary>
    private bool ReachesOwner(ReadOnlySpan<byte> subject, ReadOnlySpan<byte> stored)
    {
        var tree = exporter.Router.Tree;
        return tree.IsMapped(subject) ? MayShareStream(tree, subject, stored.ToArray()) : ShareStream(tree, subject, stored);

        static bool MayShareStream(SubjectTree tree, ReadOnlySpan<byte> subject, byte[] stored) =>
            tree.MayLeadTo(subject, mapped => ShareStream(tree, mapped, stored));
    }

    /// <summary>Forwards the long form of an ack, unless the account imports that form too.</summary>
    private sealed class LongAcks(ServiceImport import, Account importer) : IForwarder
    {
        public PublishOutcome Forward(in PublishedMessage message, MessageDispatcher dispatcher) =>
            importer.HasImported(message.Subject, isAsWritten: true) ? default : import.Forward(message, message.Subject, dispatcher);
    }
}
