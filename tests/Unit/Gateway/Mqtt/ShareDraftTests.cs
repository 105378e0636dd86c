using System.Text.Json;
using Bayou.Gateway.Mqtt.Sessions;
using Bayou.Gateway.Mqtt.Stores;
using Bayou.TestKit;
using Xunit;

namespace Bayou.Unit.Gateway.Mqtt;

public sealed class ShareDraftTests
{
    private static readonly HashSet<ulong> Nothing = [];

    /// <summary>This takes a second, and would take far longer than the limit with a search of the list for each member.</summary>
    [Fact]
    public async Task ManyMembers_JoinAndLeaveInOneUpdate()
    {
        const int Count = 200_000;
        var draft = new ShareDraft(stored: null, static _ => true);
        await Task.Run(JoinTwiceAndLeave, TestContext.Current.CancellationToken).WaitAsync(Timeouts.Long, TestContext.Current.CancellationToken);
        Assert.Equal(Count / 2, MembersOf(draft).Length);

        void JoinTwiceAndLeave()
        {
            for (var id = 0; id < 2 * Count; id++)
            {
                draft.Join(Member(id, $"session{id % Count}", epoch: (ulong)id), isResumed: true, end: 0);
                draft.Settle(id, Nothing, Nothing, isSubscribed: true);
            }

            for (var id = Count; id < 2 * Count; id++)
            {
                draft.Dismiss(id, stays: id % 2 == 0);
            }
        }
    }

    [Fact]
    public void OpenMessages_AreNoMoreThanTheRecordCanList()
    {
        var draft = new ShareDraft(stored: null, static _ => true, maxRecordBytes: 8000);
        for (var id = 1; id <= 4; id++)
        {
            draft.Join(Member(id, $"session{id}", epoch: 1) with { Window = 1024 }, isResumed: false, end: 0);
        }

        draft.Deal(Enumerable.Range(1_000_000, 4096).Select(static sequence => ((ulong)sequence, "t", true)));
        Assert.InRange(JsonSerializer.SerializeToUtf8Bytes(draft.ToRecord("$share/a/b", log: 1), SessionJson.Default.SessionRecord).Length, 1000, 4000);
    }

    [Fact]
    public void LaterConnection_ReplacesTheEarlierOne_WhoseMessagesAreDealtAgain()
    {
        var draft = DraftOf(Member(1, "a", epoch: 1) with { Taken = [4] }, Member(2, "b", epoch: 1));
        draft.Join(Member(3, "a", epoch: 3), isResumed: true, end: 9);
        draft.Join(Member(4, "a", epoch: 2), isResumed: true, end: 9);
        draft.Deal([(6, "t", true)]);
        Assert.Equal([(2L, 4ul), (3L, 6ul)], MembersOf(draft).Select(static member => (member.Id, member.Taken.Single())));
    }

    [Theory]
    [InlineData("a", true, true, 5)]
    [InlineData("a", false, true, 9)]
    [InlineData("b", false, true, 5)]
    [InlineData("b", false, false, 9)]
    public void Share_BeginsAtTheEndOfTheLog_UnlessItHasASubscribedMember(string session, bool isResumed, bool isFirstSubscribed, int position)
    {
        var draft = DraftOf(Member(1, "a", epoch: 1) with { Taken = [4] });
        draft.Settle(1, Nothing, Nothing, isFirstSubscribed);
        draft.Join(Member(2, session, epoch: 2), isResumed, end: 9);
        Assert.Equal((ulong)position, draft.Position);
    }

    [Theory]
    [InlineData(0u, false, true)]
    [InlineData(7u, true, true)]
    [InlineData(7u, false, false)]
    public void RefusedMessage_IsKept_WhileAMemberMayYetHaveIt(uint deniedToAbsent, bool waits, bool isKept)
    {
        var draft = DraftOf(Member(1, "a", epoch: 1) with { Taken = [4] }, Member(2, "b", epoch: 1) with { Server = null, Denied = deniedToAbsent });
        draft.Settle(1, Nothing, new HashSet<ulong> { 4 }, isSubscribed: true);
        draft.Describe(1, new MemberRights(7, [], IsNew: false), waits, Nothing);
        draft.Deal([]);
        Assert.Equal((isKept, 0), (draft.ToRecord("$share/g/t", log: 1).Share!.Returned is [4], draft.DroppedCount));
    }

    [Fact]
    public void MemberThatGainsARight_ForgetsItsRefusalsOnce_ThoughTheRecordNeverHadItsRights()
    {
        var (entry, other) = (Member(1, "a", epoch: 1) with { Refused = [4] }, Member(2, "b", epoch: 1) with { Taken = [4] });
        var member = new ShareMember(share: null!, entry, isResumed: false, wake: static () => { }, expel: static () => { })
        {
            Subscription = null!,
            Rights = new MemberRights(0, ["t"], IsNew: false),
            MaxMembers = 2,
            IsBusy = static _ => false,
        };
        Assert.Equal([4ul], DraftRefused());
        member.Rights = new MemberRights(0, [], IsNew: false);
        member.Accept(entry);

        // The first write may fail.
        Assert.Empty(DraftRefused());
        Assert.Empty(DraftRefused());
        member.Accept(entry);
        Assert.Equal([4ul], DraftRefused());

        ulong[] DraftRefused()
        {
            var draft = DraftOf(entry, other);
            member.WriteTo(draft, end: 5, hasRoom: true);
            return MembersOf(draft).Single(static one => one.Id == 1).Refused;
        }
    }

    [Fact]
    public void RefusedMessages_HoldUpNoOthers_AndStayUntilTheSweeperCuts()
    {
        ulong[] taken = [.. Enumerable.Range(1, 20_000).Select(static number => (ulong)number)];
        var draft = DraftOf(Member(1, "a", epoch: 1) with { Taken = taken, Waits = true });
        draft.Settle(1, Nothing, taken.ToHashSet(), isSubscribed: true);
        draft.Deal([(20_001, "t", true)]);
        draft.DropWaiting(100);
        var record = draft.ToRecord("$share/g/t", log: 1);
        Assert.Equal(taken[100..], record.Share!.Returned);
        Assert.Equal(new HiddenRange(100, 20_001), record.Hidden);
    }

    [Fact]
    public void EachMessage_IsDealtOnce_HoweverTheRightsChange()
    {
        string[] subjects = ["a.a", "a.b", "b.a", "b.b"];
        string[][] rights = [[], ["a.*"], ["*.a"], ["a.*", "*.a"], ["a.b", "b.>"], [">"]];
        for (var seed = 0; seed < 100; seed++)
        {
            var (random, dealt) = (new Random(seed), new List<ulong>());
            var log = Enumerable.Range(3, 300).Select(number => (Sequence: 2 * (ulong)number, subjects[random.Next(subjects.Length)], true)).ToList();
            var draft = DraftOf(Member(1, "a", epoch: 1), Member(2, "b", epoch: 1));
            for (var round = 0; round < 100; round++)
            {
                foreach (var member in MembersOf(draft))
                {
                    dealt.AddRange(member.Taken);
                    draft.Settle(member.Id, member.Taken.ToHashSet(), Nothing, isSubscribed: true);
                    draft.Describe(member.Id, new MemberRights(0, rights[round < 40 ? random.Next(rights.Length) : 0], IsNew: true), waits: false, Nothing);
                }

                var plan = draft.PlanPass();
                draft.Deal([.. log.Where(one => one.Sequence > (plan?.Until ?? draft.Position)).Take(random.Next(10, 30))], plan);
                draft = new ShareDraft(draft.ToRecord("$share/g/t", log: 1), static _ => true);
            }

            Assert.Equal(log.Select(static one => one.Sequence), dealt.Order());
            Assert.Null(draft.ToRecord("$share/g/t", log: 1).Hidden);
        }
    }

    [Fact]
    public void MessageThatALostMemberMayHaveSentWithQos2_GoesToNoOther()
    {
        var draft = DraftOf(Member(1, "a", epoch: 1) with { Taken = [3, 4] }, Member(2, "b", epoch: 1));
        draft.Describe(1, new MemberRights(0, [], IsNew: false), waits: false, new HashSet<ulong> { 3 });
        Assert.True(draft.MustBeStored);
        draft.Dismiss(1, stays: false);
        Assert.Equal([4ul], draft.ToRecord("$share/g/t", log: 1).Share!.Returned);
    }

    private static MemberRecord Member(long id, string session, ulong epoch) => new() { Id = id, Session = session, Epoch = epoch, Server = "S", Window = 8 };

    private static ShareDraft DraftOf(params MemberRecord[] members) =>
        new(new SessionRecord { ClientId = "$share/g/t", Position = 5, Share = new() { Members = members } }, static _ => true);

    private static MemberRecord[] MembersOf(ShareDraft draft) => draft.ToRecord("$share/g/t", log: 1).Share!.Members;
}
