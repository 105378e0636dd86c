using Bayou.Gateway.Connections;
using Bayou.Gateway.Routes;

namespace Bayou.Gateway.Routing;

internal sealed partial class MessageDispatcher
{
    private readonly RouteTargets _targets = new();

    /// <summary>
    /// Queues a message that came over a route for the receivers on this server. A message makes only one hop: the publisher's server has sent it to
    /// every other server that needs it.
    /// </summary>
    /// <param name="message">The message.</param>
    /// <param name="queueGroups">Names of the queue groups of which a member is to be chosen here, separated by blanks.</param>
    /// <param name="route">The route over which the message came.</param>
    public void DispatchRouted(in PublishedMessage message, ReadOnlySpan<byte> queueGroups, RouteConnection route)
    {
        var match = _cache.Get(_tree, message.Subject);
        if (match.FanOut == 0)
        {
            return;
        }

        Span<byte> digits = stackalloc byte[MaxSizeDigits];
        var plainSizeDigits = PlainSizeDigits(message, digits);
        var tally = new Tally();
        foreach (var subscription in match.Plain)
        {
            Deliver(subscription, message, plainSizeDigits, ref tally);
        }

        if (!queueGroups.IsEmpty)
        {
            foreach (var group in match.QueueGroups)
            {
                if (HasWord(queueGroups, group.Name))
                {
                    DeliverToOne(group.Members, message, plainSizeDigits, ref tally);
                }
            }
        }

        foreach (var subscription in match.Internals)
        {
            if (subscription.Accepts(route))
            {
                Deliver(subscription, message, ref tally);
            }
        }
    }

    /// <summary>Picks a queue group member from the whole cluster, with equal chances. If no local member takes the message, another server gets it.</summary>
    private void DeliverToOneAnywhere(QueueGroupMatch group, in PublishedMessage message, ReadOnlySpan<byte> plainSizeDigits, ref Tally tally)
    {
        var choice = NextRandom() % Math.Max(1, (uint)(group.Members.Length + group.RemoteWeight));
        if (choice < group.Members.Length && DeliverToOne(group.Members, message, plainSizeDigits, ref tally))
        {
            return;
        }

        ChooseRemote(group);
    }

    private void ChooseRemote(QueueGroupMatch group)
    {
        var weight = NextRandom() % Math.Max(1, (uint)group.RemoteWeight);
        var chosen = group.Remotes[^1];
        foreach (var remote in group.Remotes)
        {
            if (weight < remote.Weight)
            {
                chosen = remote;
                break;
            }

            weight -= (uint)remote.Weight;
        }

        // Defaults to the last remote if weights have dropped since they were summed.
        _targets.Add(chosen.Route.Target, group.Name);
    }

    /// <summary>Sends one copy to each server that wants the message for its plain subscriptions or was chosen for queue groups.</summary>
    private void Relay(RouteConnection[] routes, in PublishedMessage message, ReadOnlySpan<byte> plainSizeDigits, ref Tally tally)
    {
        if (_targets.Count == 0)
        {
            foreach (var route in routes)
            {
                Relay(route.Target, message, default, plainSizeDigits, ref tally);
            }

            return;
        }

        foreach (var route in routes)
        {
            _targets.Add(route.Target);
        }

        for (var i = 0; i < _targets.Count; i++)
        {
            Relay(_targets.Route(i), message, _targets.QueueGroups(i), plainSizeDigits, ref tally);
        }

        _targets.Clear();
    }

    private void Relay(
        RouteConnection route, in PublishedMessage message, ReadOnlySpan<byte> queueGroups, ReadOnlySpan<byte> plainSizeDigits, ref Tally tally)
    {
        var withHeaders = !message.Headers.IsEmpty && route.TakesHeaders;
        var result = route.Outbound.Relay(_account, message, queueGroups, plainSizeDigits, withHeaders);
        if (result == AppendResult.Refused)
        {
            return;
        }

        route.Trace?.OnRelayed(_account, message, queueGroups, plainSizeDigits, withHeaders);
        Settle(route, result);
        tally.Add(route);
    }

    private static bool HasWord(ReadOnlySpan<byte> words, ReadOnlySpan<byte> word)
    {
        foreach (var range in words.SplitAny((byte)' ', (byte)'\t'))
        {
            if (words[range].SequenceEqual(word))
            {
                return true;
            }
        }

        return false;
    }
}
