using System.Buffers.Text;
using System.Runtime.InteropServices;
using System.Security.Cryptography;
using System.Text;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Routing;
using Bayou.Gateway.Settings;
using Bayou.Records;
using Microsoft.AspNetCore.Http;

namespace Bayou.Gateway.Accounts;

/// <summary>
/// Routes an account's replies back to requesters in other accounts. Each request from another account gets its own unguessable reply subject here, which maps
/// back to the subject on which the requester waits. The messages of a fast batch share one, which is followed by the tokens that tell a stream about each.
/// </summary>
internal sealed class ServiceReplies(SubjectRouter router, TimeProvider time, string server) : IForwarder
{
    /// <summary>
    /// Requests that await a reply. Beyond that, the account that has most of them loses its oldest. nats-server has no limit; this one amounts to a few
    /// megabytes.
    /// </summary>
    internal const int MaxCount = 64 * 1024;

    private const int NameBytes = 12;

    private const int BatchTokens = 5;

    /// <summary>Expired requests are looked for no more often, since there may be thousands of importers.</summary>
    private static readonly TimeSpan SweepInterval = TimeSpan.FromSeconds(1);

    private readonly byte[] _prefix = Encoding.ASCII.GetBytes($"_R_.{server}.");
    private readonly byte[] _endOfMeasured = Encoding.ASCII.GetBytes($".{server}.T");
    private readonly Lock _gate = new();
    private readonly Dictionary<byte[], LinkedListNode<Awaited>> _bySubject = new(Utf8KeyComparer.Instance);

    /// <summary>The requests of each account that has any, oldest first.</summary>
    private readonly Dictionary<ServiceReplies, LinkedList<Awaited>> _byRequester = [];
    private long _swept;
    private bool _isListening;

    /// <summary>The secret from which the names for this account's fast batches are derived.</summary>
    private byte[]? _batchKey;

    private SubjectRouter Router => router;

    /// <summary>Draws the token of a server in reply subjects, by which a reply reaches the server that knows the request.</summary>
    public static string NewServerToken() => Base64Url.EncodeToString(Chance.SecretBytes(6));

    /// <summary>Subscribes to the replies, including those from other servers.</summary>
    public void Listen()
    {
        lock (_gate)
        {
            if (_isListening)
            {
                return;
            }

            _isListening = true;
        }

        router.Subscribe([.. _prefix, (byte)'>'], this, InterestScope.Cluster);
    }

    /// <summary>
    /// Length of the part of a fast batch's reply subject that all its messages have, <c>inbox.id</c> before <c>.flow.gaps.number.operation.$FI</c>; the whole
    /// length of any other subject.
    /// </summary>
    public static int LengthOfShared(ReadOnlySpan<byte> replyTo)
    {
        if (!replyTo.EndsWith(".$FI"u8) || replyTo.Count((byte)'.') <= BatchTokens)
        {
            return replyTo.Length;
        }

        for (var i = 0; i < BatchTokens; i++)
        {
            replyTo = replyTo[..replyTo.LastIndexOf((byte)'.')];
        }

        return replyTo.Length;
    }

    /// <summary>Registers a request from another account, and returns the reply subject to use in this account.</summary>
    /// <param name="requester">The reply router of the requesting account.</param>
    /// <param name="replyTo">The original reply subject in the requesting account.</param>
    /// <param name="export">Says how many replies may come, and for how long.</param>
    /// <param name="import">The import with which the right to replies ends.</param>
    /// <param name="measurement">Measures the latency of the first reply; null if this request is not measured.</param>
    public byte[] Expect(
        ServiceReplies requester, ReadOnlySpan<byte> replyTo, ExportOptions export, ServiceImport? import = null, ServiceMeasurement? measurement = null)
    {
        var shared = replyTo[..LengthOfShared(replyTo)];
        var isBatch = shared.Length < replyTo.Length;
        Span<byte> name = stackalloc byte[HMACSHA256.HashSizeInBytes];
        if (isBatch)
        {
            HMACSHA256.HashData(LazyInitializer.EnsureInitialized(ref requester._batchKey, static () => Chance.SecretBytes(32)), shared, name);
        }
        else
        {
            Chance.FillSecret(name[..NameBytes]);
        }

        var id = isBatch ? shared[shared.LastIndexOf((byte)'.')..] : [];
        var subject = new byte[_prefix.Length + Base64Url.GetEncodedLength(NameBytes) + id.Length];
        _prefix.CopyTo(subject, 0);
        Base64Url.EncodeToUtf8(name[..NameBytes], subject.AsSpan(_prefix.Length));
        id.CopyTo(subject.AsSpan(subject.Length - id.Length));
        if (measurement is not null)
        {
            subject = [.. subject, .. _endOfMeasured];
            measurement.Await(subject);
        }

        lock (_gate)
        {
            if (isBatch && Find(subject) is { } earlier)
            {
                Remove(earlier);
            }

            RemoveExpired();
            if (_bySubject.Count >= MaxCount)
            {
                Remove(_byRequester.Values.MaxBy(static requests => requests.Count)!.First!);
            }

            var own = CollectionsMarshal.GetValueRefOrAddDefault(_byRequester, requester, out _) ??= new();
            var awaited = new Awaited(subject, requester, shared.ToArray(), export, import, measurement, time.GetTimestamp(), isBatch);
            _bySubject.Add(subject, own.AddLast(awaited));
        }

        return isBatch ? [.. subject, .. replyTo[shared.Length..]] : subject;
    }

    public void Forget(ReadOnlySpan<byte> subject)
    {
        lock (_gate)
        {
            if (Find(subject) is { } found)
            {
                Remove(found);
            }
        }
    }

    public bool IsAbandoned(ReadOnlySpan<byte> subject)
    {
        // A request may have passed several imports. Each reply subject is older than the one that stands for it, so the way back has an end.
        var replies = this;
        do
        {
            if (replies.FindAwaited(subject) is not { } request)
            {
                return true;
            }

            if (request.IsBatch || request.Requester.Router.HasUplink)
            {
                return false;
            }

            replies = request.Requester;
            subject = request.ReplyTo;
        }
        while (subject.StartsWith(replies._prefix));

        return !replies.Router.Tree.Match(subject).IsAwaited;
    }

    public PublishOutcome Forward(in PublishedMessage message, MessageDispatcher dispatcher)
    {
        Awaited request;
        lock (_gate)
        {
            if (Find(message.Subject) is not { } found)
            {
                return default;
            }

            request = found.Value;
            var isLast = !request.IsBatch && (!request.Export.HasManyResponses || (message.Headers.IsEmpty && message.Payload.IsEmpty));
            if (HasExpired(request))
            {
                Remove(found);
                return default;
            }

            if (isLast)
            {
                Remove(found);
            }
            else
            {
                found.ValueRef = request with { Since = time.GetTimestamp() };
            }
        }

        var replyTo = message.ReplyTo;
        if (!ServiceImport.KeepsReply(replyTo))
        {
            // A reply may have a reply subject of its own, which must be routed back in turn.
            request.Requester.Listen();
            replyTo = request.Requester.Expect(this, replyTo, request.Export, request.Import);
        }

        var target = request.IsBatch ? [.. request.ReplyTo, .. message.Subject[request.Subject.Length..]] : request.ReplyTo;
        var outcome = dispatcher.Forward(request.Requester.Router, message, target, replyTo, message.Headers);
        if (outcome.ReceiverCount == 0)
        {
            Forget(message.Subject);
            request.Measurement?.Fail(StatusCodes.Status408RequestTimeout, "Request Timeout");
        }

        request.Measurement?.Complete(message.Publisher);
        return outcome;
    }

    private Awaited? FindAwaited(ReadOnlySpan<byte> subject)
    {
        lock (_gate)
        {
            return Find(subject) is { } found && !HasExpired(found.Value) ? found.Value : null;
        }
    }

    private LinkedListNode<Awaited>? Find(ReadOnlySpan<byte> subject) =>
        _bySubject.GetAlternateLookup<ReadOnlySpan<byte>>().TryGetValue(subject[..LengthOfShared(subject)], out var found) ? found : null;

    private void Remove(LinkedListNode<Awaited> request)
    {
        _bySubject.Remove(request.Value.Subject);
        var own = request.List!;
        own.Remove(request);
        if (own.Count == 0)
        {
            _byRequester.Remove(request.Value.Requester);
        }
    }

    private void RemoveExpired()
    {
        if (time.GetElapsedTime(_swept) < SweepInterval)
        {
            return;
        }

        _swept = time.GetTimestamp();
        foreach (var requests in _byRequester.Values)
        {
            while (requests.First is { } oldest && HasExpired(oldest.Value))
            {
                Remove(oldest);
            }
        }
    }

    private bool HasExpired(in Awaited request) => time.GetElapsedTime(request.Since) > request.Export.Threshold || request.Import is { HasEnded: true };

    private readonly record struct Awaited(
        byte[] Subject, ServiceReplies Requester, byte[] ReplyTo, ExportOptions Export, ServiceImport? Import, ServiceMeasurement? Measurement, long Since,
        bool IsBatch);
}
