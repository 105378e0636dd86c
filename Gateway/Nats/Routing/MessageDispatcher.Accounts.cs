using System.Buffers;
using System.Buffers.Text;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Settings;
using Bayou.Grains.Shared.Headers;

namespace Bayou.Gateway.Routing;

internal sealed partial class MessageDispatcher
{
    /// <summary>Most match caches kept for accounts that the dispatcher was in before. Traffic on a route switches accounts all the time.</summary>
    private const int MaxOtherCaches = 64;

    /// <summary>Most accounts and mappings that a message may pass through, so that a long chain of imports does not overflow the stack.</summary>
    private const int MaxDepth = 32;

    /// <summary>Up to this depth a message may spread freely, as to the streams of thousands of importers.</summary>
    private const int FreeDepth = 4;

    /// <summary>Most forwards beyond that for each way out of the first account. Imports that branch would double the work with every account.</summary>
    private const int MaxDeepForwards = 1024;

    private Dictionary<SubjectTree, MatchCache>? _otherCaches;

    /// <summary>Dispatcher for messages forwarded to other accounts.</summary>
    private MessageDispatcher? _beyond;

    /// <summary>Dispatcher for messages whose subject was changed by a mapping.</summary>
    private MessageDispatcher? _mapped;

    /// <summary>The dispatcher that forwards or maps its messages to this one; null for the first.</summary>
    private MessageDispatcher? _outer;

    /// <summary>The service by which the current message has come to this dispatcher; null for an answer or a mapping.</summary>
    private ExportOptions? _export;

    private int _depth;

    /// <summary>The forwards beyond <see cref="FreeDepth"/> of the current message. Only the first dispatcher counts them.</summary>
    private int _deepForwards;

    /// <summary>The name of the account in which messages are dispatched.</summary>
    public ReadOnlySpan<byte> Account => _account;

    /// <summary>The router of that account.</summary>
    public SubjectRouter Router => _router;

    /// <summary>Gets the subject to which a mapping sends a message, for a publisher that must know it; null for all others.</summary>
    public IBufferWriter<byte>? MappedTo { get; set; }

    /// <summary>Switches to the router's account for the next messages.</summary>
    public void Enter(SubjectRouter router)
    {
        if (ReferenceEquals(router.Tree, _tree))
        {
            return;
        }

        if (!_cache.IsEmpty)
        {
            _otherCaches ??= [];
            if (_otherCaches.Count == MaxOtherCaches)
            {
                _otherCaches.Clear();
            }

            _otherCaches[_tree] = _cache;
        }

        _cache = _otherCaches is not null && _otherCaches.Remove(router.Tree, out var known) ? known : new MatchCache(isOfClient);
        _tree = router.Tree;
        _account = router.Account;
        _router = router;
    }

    /// <summary>A random number below <paramref name="count"/>.</summary>
    public int Choose(int count) => (int)(NextRandom() % (uint)count);

    /// <summary>Whether the current message has come here by way of this service of an account.</summary>
    public bool HasPassed(SubjectRouter account, ExportOptions export)
    {
        for (var dispatcher = this; dispatcher is not null; dispatcher = dispatcher._outer)
        {
            if (dispatcher._router == account && ReferenceEquals(dispatcher._export, export))
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>
    /// Dispatches a message in another account, as a request from this account or the answer to a request. Its trace goes along only if
    /// <paramref name="allowsTrace"/>; the headers that ask for one never do, or other servers would publish events in that account. Streams there
    /// learn the publisher's user only if <paramref name="isShared"/>. A request names the <paramref name="export"/> that it passes.
    /// </summary>
    public PublishOutcome Forward(
        SubjectRouter account, in PublishedMessage message, ReadOnlySpan<byte> subject, ReadOnlySpan<byte> replyTo, ReadOnlySpan<byte> headers,
        ExportOptions? export = null, bool allowsTrace = false, bool isShared = false)
    {
        headers = MessageTrace.IsAskedFor(headers) ? HeaderBlock.Rewrite(headers, "", MessageTrace.HeaderPrefix) : headers;

        // The log of the other account lacks the message.
        headers = MqttQosHeader.IsIn(headers) ? HeaderBlock.Rewrite(headers, "", MqttQosHeader.Start) : headers;
        Span<byte> digits = stackalloc byte[2 * MaxSizeDigits];
        Utf8Formatter.TryFormat(headers.Length + message.Payload.Length, digits, out var totalCount);
        Utf8Formatter.TryFormat(headers.Length, digits[totalCount..], out var headerCount);
        var forwarded = new PublishedMessage
        {
            Publisher = message.Publisher,
            IsImported = true,
            IsAnonymous = message.IsAnonymous || !isShared,
            Right = message.Right,
            Subject = subject,
            StoredSubject = message.StoredSubject,
            ReplyTo = replyTo,
            Headers = headers,
            Payload = message.Payload,
        };
        var measured = forwarded.WithSizes(headers.IsEmpty ? default : digits.Slice(totalCount, headerCount), digits[..totalCount]);
        var next = Next(ref _beyond, account, isOfClient: true);
        next?._export = export;
        return next?.Continue(measured, allowsTrace ? Trace : null) ?? default;
    }

    /// <summary>Dispatches a message to its mapped subject; no further mapping is applied.</summary>
    public PublishOutcome ForwardMapped(in PublishedMessage message, ReadOnlySpan<byte> subject)
    {
        // As in nats-server, the client needs permission to publish to the mapped subject. Its permissions say nothing of another account's subjects.
        if (!message.IsImported && message.Publisher is { Rights: { } rights } client && !rights.AllowPublish(subject))
        {
            client.RefusePublish(subject);
            return new PublishOutcome(ReceiverCount: 1, MostPending: null);
        }

        Trace?.OnMapped(subject);
        MappedTo?.Write(subject);
        if (Next(ref _mapped, _router, isOfClient: false) is not { } next)
        {
            return default;
        }

        next._noting = _noting;
        return message.IsImported || message.Publisher is not LeafPeer leaf ? next.Continue(message.As(subject), Trace)
            : Trace is { } trace ? next.DispatchTraced(message.As(subject), trace, new MappedLeafSource(leaf))
            : next.Dispatch<MappedLeafSource, Untraced>(message.As(subject), new MappedLeafSource(leaf));
    }

    private PublishOutcome Continue(in PublishedMessage message, MessageTrace? trace) =>
        trace is null ? Dispatch(message) : DispatchTraced(message, trace, default(LocalSource));

    /// <summary>Gets a nested dispatcher, whose flushes this dispatcher performs; null if the message has gone too far.</summary>
    private MessageDispatcher? Next(ref MessageDispatcher? next, SubjectRouter account, bool isOfClient)
    {
        var first = this;
        while (first._outer is { } outer)
        {
            first = outer;
        }

        first._deepForwards = _depth == 0 ? 0 : first._deepForwards + (_depth < FreeDepth ? 0 : 1);
        if (_depth == MaxDepth || (_depth >= FreeDepth && first._deepForwards > MaxDeepForwards))
        {
            return null;
        }

        next ??= new MessageDispatcher(account, _random, isOfClient)
        {
            _outer = this, _depth = _depth + 1, _flushOwed = _flushOwed, _internalsTouched = _internalsTouched,
        };
        next.Enter(account);
        return next;
    }
}
