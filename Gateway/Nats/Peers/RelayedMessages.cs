using System.Runtime.CompilerServices;
using Bayou.Gateway.Accounts;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Routing;

namespace Bayou.Gateway.Peers;

/// <summary>Steps that routes and connections between clusters share for an incoming message, since both carry all accounts. On the peer's read loop.</summary>
internal static class RelayedMessages
{
    /// <summary>Switches the dispatcher to the message's account; false if this server lacks it. Usually the account is that of the last message.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static bool TryEnter(Peer peer, ReadOnlySpan<byte> account, AccountTable accounts)
    {
        if (account.SequenceEqual(peer.Dispatcher.Account))
        {
            return true;
        }

        if (accounts.Find(account) is not { } found)
        {
            return false;
        }

        peer.Dispatcher.Enter(found.Router);
        return true;
    }

    /// <summary>Splits the original subject and the routing prefix from the reply subject, and remembers how to route the answers.</summary>
    /// <param name="peer">The sender, whose dispatcher is in the message's account.</param>
    /// <param name="command">The message.</param>
    /// <param name="accounts">The accounts.</param>
    /// <param name="way">The reply subject with its way; empty if it has none.</param>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static PublishedMessage Read(Peer peer, scoped in RouteMessageCommand command, AccountTable accounts, out ReadOnlySpan<byte> way)
    {
        var hasWay = ReplyWays.HasWay(command.ReplyTo) && peer.Dispatcher.Router.Ways is not null;
        var stored = RouteMessageCommand.TakeStoredSubject(hasWay ? command.ReplyTo[ReplyWays.PrefixBytes..] : command.ReplyTo, out var replyTo);
        way = hasWay ? command.ReplyTo[..(ReplyWays.PrefixBytes + replyTo.Length)] : default;
        if (hasWay)
        {
            peer.Dispatcher.Router.Ways!.Remember(peer.Dispatcher, command.Subject, way);
        }

        if (RemoteLatencies.AreWanted(replyTo))
        {
            accounts.Latencies.Note(command.Account, replyTo);
        }

        peer.PassedUser = command.QueueGroups.StartsWith(SubjectRules.UserGroupPrefix) && peer.DiscoverPrefix is not null
            ? peer.Dispatcher.Users.Read(command.QueueGroups)
            : null;
        return new PublishedMessage
        {
            Publisher = peer,
            Subject = command.Subject,
            StoredSubject = stored,
            ReplyTo = replyTo,
            Headers = command.Headers,
            Payload = command.Payload,
            HeaderSizeDigits = command.HeaderSizeDigits,
            TotalSizeDigits = command.TotalSizeDigits,
        };
    }

    /// <summary>
    /// Dispatches a message that its first server traces, and has checked the destination for; false for any other. A stream's message may have such headers
    /// from the time when it was published.
    /// </summary>
    [MethodImpl(MethodImplOptions.NoInlining)]
    public static bool TryTrace<TSource>(Peer peer, in PublishedMessage message, TSource source, PeerServices services)
        where TSource : struct, IMessageSource, allows ref struct
    {
        if (message.Headers.IndexOf("\r\nNats-Trace-Hop:"u8) < 0 || !message.StoredSubject.IsEmpty || !peer.TakesTraces
            || services.Accounts.Find(peer.Dispatcher.Account) is not { } account
            || PathTracing.Begin(peer, account, message.Headers, services.Time) is not { } trace)
        {
            return false;
        }

        trace.Hop = PathTracing.FindHop(message.Headers);
        trace.OnArrived(peer, message.Subject, error: null);
        peer.Dispatcher.DispatchTraced(message, trace, source);
        services.Traces.Report(trace, message, peer.Dispatcher);
        return true;
    }
}
