using Bayou.Gateway.Protocol;

namespace Bayou.Gateway.Routing;

/// <summary>
/// Gives the server's own subscriptions, such as those of streams and mirrors, what their account imports: each has a shadow in an exporting account for as
/// long as the import lasts. Any thread.
/// </summary>
internal sealed class ImportCaptures
{
    private readonly Lock _gate = new();
    private readonly HashSet<InternalSubscription> _captures = [];
    private readonly Dictionary<StreamImport, Dictionary<InternalSubscription, InternalSubscription>> _shadows = [];

    /// <summary>Whether there is any subscription that imports would be given to.</summary>
    public bool HasCaptures
    {
        get
        {
            lock (_gate)
            {
                return _captures.Count > 0;
            }
        }
    }

    /// <summary>Follows a change of the streams' subjects.</summary>
    public void Replace(IReadOnlyList<InternalSubscription> former, IReadOnlyList<InternalSubscription> added) =>
        Change([.. former.Where(static own => own.TakesImports)], [.. added.Where(static own => own.TakesImports)]);

    /// <summary>Ends the shadows of some subscriptions, and begins those of others.</summary>
    public void Change(InternalSubscription[] gone, InternalSubscription[] begun)
    {
        if (gone.Length + begun.Length == 0)
        {
            return;
        }

        lock (_gate)
        {
            _captures.ExceptWith(gone);
            _captures.UnionWith(begun);
            foreach (var import in _shadows.Keys)
            {
                Replace(import, gone, begun);
            }
        }
    }

    /// <summary>Follows a change of the account's imports.</summary>
    public void Follow(StreamImport[] imports)
    {
        lock (_gate)
        {
            foreach (var import in _shadows.Keys.Except(imports).ToList())
            {
                Replace(import, _captures, []);
                _shadows.Remove(import);
            }

            foreach (var import in imports.Where(import => _shadows.TryAdd(import, [])))
            {
                Replace(import, [], _captures);
            }
        }
    }

    private void Replace(StreamImport import, IEnumerable<InternalSubscription> former, IEnumerable<InternalSubscription> added)
    {
        var shadows = _shadows[import];
        List<InternalSubscription> gone = [], begun = [];
        foreach (var own in former)
        {
            if (shadows.Remove(own, out var shadow))
            {
                gone.Add(shadow);
            }
        }

        foreach (var own in added)
        {
            if (import.FindThere(own.Subject) is not { } there)
            {
                continue;
            }

            if (own.TakesImports)
            {
                begun.Add(shadows[own] = new InternalSubscription(there, new Capture(import, own.Subscriber!), predicate: null, own.Scope));
            }
            else
            {
                shadows[own] = import.Router.Subscribe(there, own.Subscriber!, scope: own.Scope);
            }
        }

        import.Router.Replace(gone, begun);
    }

    private sealed class Capture(StreamImport import, IInternalSubscriber stream) : IInternalSubscriber
    {
        public bool IsReceiver => stream.IsReceiver;

        public bool IsSilent => true;

        public void OnMessage(in PublishedMessage message)
        {
            if (!message.IsImported && import.TryBring(message.Subject, out var subject))
            {
                var brought = message.HasSpentHeaders ? message.WithoutSpentHeaders().As(subject) : message.As(subject);

                // The exporter chooses the reply subject and the subject that a consumer's delivery shows. Neither may take effect in the importing account.
                stream.OnMessage(brought with { ReplyTo = default, StoredSubject = default, IsImported = true, IsCaptured = true, IsAnonymous = true });
            }
        }

        public void OnReadCompleted(IPublisher publisher) => stream.OnReadCompleted(publisher);
    }
}
