using System.Buffers.Text;

namespace Bayou.Gateway.Routing;

internal sealed partial class MessageDispatcher
{
    /// <summary>Caches that are kept of accounts that a publisher was in before; what is between servers changes from one to the other all the time.</summary>
    private const int MaxOtherCaches = 64;

    /// <summary>Through how many accounts a message may go. There is no circle in a configuration, but there may be one while it is replaced.</summary>
    private const int MaxDepth = 32;

    private Dictionary<SubjectTree, MatchCache>? _otherCaches;

    /// <summary>For what goes on to other accounts.</summary>
    private MessageDispatcher? _beyond;

    /// <summary>For what mappings have given another subject.</summary>
    private MessageDispatcher? _mapped;

    private int _depth;

    /// <summary>The name of the account that messages are in.</summary>
    public ReadOnlySpan<byte> Account => _account;

    /// <summary>Has the next messages be in that account.</summary>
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

    /// <summary>A number below <paramref name="count"/>, by chance.</summary>
    public int Choose(int count) => (int)(NextRandom() % (uint)count);

    /// <summary>Dispatches a message in another account, where it is a request from this one or the answer to one.</summary>
    public PublishOutcome Forward(
        SubjectRouter account, in PublishedMessage message, ReadOnlySpan<byte> subject, ReadOnlySpan<byte> replyTo, ReadOnlySpan<byte> headers)
    {
        Span<byte> digits = stackalloc byte[2 * MaxSizeDigits];
        Utf8Formatter.TryFormat(headers.Length + message.Payload.Length, digits, out var totalCount);
        Utf8Formatter.TryFormat(headers.Length, digits[totalCount..], out var headerCount);
        var forwarded = new PublishedMessage
        {
            Publisher = message.Publisher,
            IsImported = true,
            Subject = subject,
            StoredSubject = message.StoredSubject,
            ReplyTo = replyTo,
            Headers = headers,
            Payload = message.Payload,
        };
        return Next(ref _beyond, account, isOfClient: true)
            ?.Dispatch(forwarded.WithSizes(headers.IsEmpty ? default : digits.Slice(totalCount, headerCount), digits[..totalCount])) ?? default;
    }

    /// <summary>Dispatches a message to the subject that a mapping gives it; no other mapping changes that.</summary>
    public PublishOutcome ForwardMapped(in PublishedMessage message, ReadOnlySpan<byte> subject) =>
        Next(ref _mapped, _router, isOfClient: false)?.Dispatch(message.As(subject)) ?? default;

    /// <summary>A dispatcher that works while this one does, and leaves it to this one to flush what it has written.</summary>
    private MessageDispatcher? Next(ref MessageDispatcher? next, SubjectRouter account, bool isOfClient)
    {
        if (_depth == MaxDepth)
        {
            return null;
        }

        next ??= new MessageDispatcher(account, _random, isOfClient) { _depth = _depth + 1, _flushOwed = _flushOwed, _internalsTouched = _internalsTouched };
        next.Enter(account);
        return next;
    }
}
