using System.Buffers.Text;
using System.Security.Cryptography;
using System.Text;
using Bayou.Gateway.Routing;
using Microsoft.AspNetCore.Http;

namespace Bayou.Gateway.Accounts;

/// <summary>
/// Routes an account's replies back to requesters in other accounts. Each request from another account gets its own unguessable reply subject here, which maps
/// back to the subject on which the requester waits.
/// </summary>
internal sealed class ServiceReplies(SubjectRouter router, TimeProvider time) : IForwarder
{
    /// <summary>Requests that await a reply; the oldest are forgotten first. nats-server has no limit; this one amounts to a few megabytes.</summary>
    private const int MaxCount = 64 * 1024;

    private const int NameBytes = 12;

    /// <summary>Random token of this server in reply subjects, so that a reply reaches the server that knows the request.</summary>
    public static readonly string Server = Base64Url.EncodeToString(RandomNumberGenerator.GetBytes(6));

    private static readonly byte[] Prefix = Encoding.ASCII.GetBytes($"_R_.{Server}.");
    private static readonly byte[] EndOfMeasured = Encoding.ASCII.GetBytes($".{Server}.T");

    private readonly Lock _gate = new();
    private readonly Dictionary<byte[], LinkedListNode<Awaited>> _bySubject = new(Utf8KeyComparer.Instance);
    private readonly LinkedList<Awaited> _oldestFirst = new();
    private bool _isListening;

    private SubjectRouter Router => router;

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

        router.Subscribe([.. Prefix, (byte)'>'], this, InterestScope.Cluster);
    }

    /// <summary>Registers a request from another account, and returns the reply subject to use in this account.</summary>
    /// <param name="requester">The reply router of the requesting account.</param>
    /// <param name="replyTo">The original reply subject in the requesting account.</param>
    /// <param name="export">Says how many replies may come, and for how long.</param>
    /// <param name="measurement">Measures the latency of the first reply; null if this request is not measured.</param>
    public byte[] Expect(ServiceReplies requester, ReadOnlySpan<byte> replyTo, ExportOptions export, ServiceMeasurement? measurement = null)
    {
        Span<byte> name = stackalloc byte[NameBytes];
        RandomNumberGenerator.Fill(name);
        var subject = new byte[Prefix.Length + Base64Url.GetEncodedLength(NameBytes)];
        Prefix.CopyTo(subject, 0);
        Base64Url.EncodeToUtf8(name, subject.AsSpan(Prefix.Length));
        if (measurement is not null)
        {
            subject = [.. subject, .. EndOfMeasured];
            measurement.Await(subject);
        }

        lock (_gate)
        {
            while (_oldestFirst.First is { } oldest && (_oldestFirst.Count >= MaxCount || HasExpired(oldest.Value)))
            {
                Remove(oldest);
            }

            _bySubject.Add(subject, _oldestFirst.AddLast(new Awaited(subject, requester, replyTo.ToArray(), export, measurement, time.GetTimestamp())));
        }

        return subject;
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
            var isLast = !request.Export.HasManyResponses || (message.Headers.IsEmpty && message.Payload.IsEmpty);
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
            replyTo = request.Requester.Expect(this, replyTo, request.Export);
        }

        var outcome = dispatcher.Forward(request.Requester.Router, message, request.ReplyTo, replyTo, message.Headers);
        if (outcome.ReceiverCount == 0)
        {
            Forget(message.Subject);
            request.Measurement?.Fail(StatusCodes.Status408RequestTimeout, "Request Timeout");
        }

        request.Measurement?.Complete(message.Publisher);
        return outcome;
    }

    private LinkedListNode<Awaited>? Find(ReadOnlySpan<byte> subject) =>
        _bySubject.GetAlternateLookup<ReadOnlySpan<byte>>().TryGetValue(subject, out var found) ? found : null;

    private void Remove(LinkedListNode<Awaited> request)
    {
        _bySubject.Remove(request.Value.Subject);
        _oldestFirst.Remove(request);
    }

    private bool HasExpired(in Awaited request) => time.GetElapsedTime(request.Since) > request.Export.Threshold;

    private readonly record struct Awaited(
        byte[] Subject, ServiceReplies Requester, byte[] ReplyTo, ExportOptions Export, ServiceMeasurement? Measurement, long Since);
}
