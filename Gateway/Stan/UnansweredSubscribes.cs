using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Shared.Calls;
using Bayou.Records.Retries;

namespace Bayou.Gateway.Stan;

/// <summary>
/// Closes the members of subscribe requests whose outcome is unknown. The client of one has got an error, but the channel may store the member later, which
/// would then keep the client from its own durable. The client may ask again over any connection and at any server, so closing does not wait for that.
/// </summary>
internal sealed class UnansweredSubscribes(IGrainFactory grains, Func<bool> hasStopped, TimeProvider time)
{
    private const int MaxCount = 4096;

    private readonly Lock _gate = new();
    private readonly List<Member> _members = [];

    /// <summary>Notes a request that has failed, and tries to close its member until the channel answers.</summary>
    public void Note(ClientId client, ChannelName channel, ulong secret)
    {
        var member = new Member(client, channel, secret);
        lock (_gate)
        {
            if (_members.Count >= MaxCount)
            {
                return;
            }

            _members.Add(member);
        }

        CloseLaterAsync(member).Ignore();
    }

    /// <summary>Closes at once the members that failed requests of a client may have left on a channel.</summary>
    public async Task CloseAsync(ClientId client, ChannelName channel, CancellationToken givenUp)
    {
        while (Find(known => known.Client == client && known.Channel == channel) is { } member)
        {
            await LeaderCalls.RetryAsync(time, () => CloseAsync(member), givenUp);
        }
    }

    private async Task CloseLaterAsync(Member member)
    {
        var pauses = CallTimes.Of(time).JobPauses();
        while (true)
        {
            await Task.Delay(pauses.Next(), time);
            if (hasStopped() || Find(known => ReferenceEquals(known, member)) is null)
            {
                return;
            }

            // Whatever fails, the next round tries again.
            await CloseAsync(member).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private async Task CloseAsync(Member member)
    {
        // This form of an ack inbox names a member by its secret alone.
        var inbox = AckInbox.OfWildcard(member.Secret).ToString();
        var close = new UnsubscribeRequest { Client = member.Client, Inbox = inbox, Remove = false };
        await grains.GetChannel(member.Channel.Value).UnsubscribeAsync(close);
        lock (_gate)
        {
            _members.Remove(member);
        }
    }

    private Member? Find(Predicate<Member> matches)
    {
        lock (_gate)
        {
            return _members.Find(matches);
        }
    }

    private sealed record Member(ClientId Client, ChannelName Channel, ulong Secret);
}
