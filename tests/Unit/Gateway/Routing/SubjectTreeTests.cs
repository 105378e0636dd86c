using System.Text;
using Bayou.Gateway.Permissions;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Routing;
using Bayou.Gateway.Settings;
using Bayou.Records;
using CsCheck;
using Xunit;

namespace Bayou.Unit.Gateway.Routing;

public sealed class SubjectTreeTests
{
    private static readonly Gen<string> Token = OneOf("a", "b", "c", "*", ">", "a*");
    private static readonly Gen<string> Pattern = Token.Array[1, 4].Select(static tokens => string.Join('.', tokens))
        .Where(static pattern => SubjectRules.IsValid(Encoding.ASCII.GetBytes(pattern)));

    private static readonly Gen<string> Subject = OneOf("a", "b", "c", "*", "a*", "").Array[1, 4].Select(static tokens => string.Join('.', tokens));

    [Theory]
    [InlineData("to.0", "to.1", true)]
    [InlineData("to.0", "to.7", false)]
    [InlineData("to.0", "to.{{random(1000000)}}", false)]
    public void MappedSubject_IsDenied_OnlyIfNoDrawCanBeAllowed(string first, string second, bool isDenied)
    {
        var tree = new SubjectTree();
        tree.Map(new SubjectMappings([new MappingOptions("from", [new(first, Weight: 50), new(second, Weight: 50)])], cluster: null));
        var rules = new UserRules(new UserPermissions { Publish = new SubjectPermissions { Allow = ["from", "to.7"] } });

        Assert.Equal(isDenied, tree.IsDenied(new ConnectionPermissions(rules, TimeProvider.System), "from"u8));
    }

    [Fact]
    public void Tree_MatchesAsTheNaiveMatcherThroughInsertsAndRemoves()
    {
        Gen.Select(Gen.Select(Pattern, OneOf("", "g", "h")).Array[1, 25], Gen.Int[0, 1000].Array[0, 20], Subject.Array[1, 10])
            .ForAll((wanted, removals, subjects) =>
        {
            var router = new SubjectRouter();
            using var client = new FakeClient(router);
            var live = new List<ClientSubscription>();
            for (var i = 0; i < wanted.Length; i++)
            {
                live.Add(client.Subscribe(wanted[i].Item1, $"s{i}", wanted[i].Item2.Length == 0 ? null : wanted[i].Item2));
                CheckAll(router.Tree, live, subjects);
            }

            foreach (var removal in removals)
            {
                if (live.Count == 0)
                {
                    break;
                }

                var victim = live[removal % live.Count];
                live.Remove(victim);
                Assert.True(router.Tree.Remove(victim));
                CheckAll(router.Tree, live, subjects);
            }
        }, cases: 300);
    }

    [Theory]
    [InlineData("a")]
    [InlineData("*")]
    public void SubscriptionOfHalfAMillionTokens_MatchesAndIsRemoved(string token)
    {
        var router = new SubjectRouter();
        using var client = new FakeClient(router);
        var subscription = client.Subscribe(string.Join('.', Enumerable.Repeat(token, 500_000)), "deep");
        var subject = Encoding.ASCII.GetBytes(string.Join('.', Enumerable.Repeat("a", 500_000)));

        Assert.Equal([subscription], router.Tree.Match(subject).Plain);
        Assert.True(router.Tree.Remove(subscription));
        Assert.Empty(router.Tree.Match(subject).Plain);
    }

    [Fact]
    public void PublishersCache_AnswersAsTheTree()
    {
        Gen.Select(Pattern.Array[1, 4], Subject.Array[10, 60], Gen.Bool).ForAll(static (patterns, subjects, hasPredicate) =>
        {
            var (router, cache) = (new SubjectRouter(), new MatchCache(isOfClient: true));
            using var client = new FakeClient(router);
            if (hasPredicate)
            {
                router.Subscribe("b.>"u8, new Listener(), static subject => subject.EndsWith(".c"u8));
            }

            foreach (var (i, pattern) in patterns.Index())
            {
                client.Subscribe(pattern, $"s{i}");
                foreach (var subject in subjects.Select(Encoding.ASCII.GetBytes))
                {
                    var (expected, actual) = (router.Tree.Match(subject), cache.Get(router.Tree, subject));
                    Assert.Equal(expected.Plain.ToHashSet(), actual.Plain.ToHashSet());
                    Assert.Equal(
                        (expected.FanOut, expected.IsAwaited, expected.HasSubscriber([])), (actual.FanOut, actual.IsAwaited, actual.HasSubscriber([])));
                }
            }
        }, cases: 500);
    }

    [Fact]
    public void RepliesToOneInbox_AreMatchedOnce()
    {
        var (router, cache) = (new SubjectRouter(), new MatchCache(isOfClient: true));
        using var client = new FakeClient(router);
        var inbox = client.Subscribe("_INBOX.me.*");
        client.Subscribe("_INBOX.other.*", "2");
        Assert.All(Enumerable.Range(0, 1000), i => Assert.Equal([inbox], cache.Get(router.Tree, Encoding.ASCII.GetBytes($"_INBOX.me.{i}")).Plain));
        Assert.Equal(1, router.Tree.GetStatistics().MatchCount);
    }

    [Fact]
    public void RepliesToInboxesInTurn_AreSeldomMatched()
    {
        const int clients = 20, rounds = 100;
        var (router, cache) = (new SubjectRouter(), new MatchCache(isOfClient: false));
        using var client = new FakeClient(router);
        var inboxes = Enumerable.Range(0, clients).Select(i => client.Subscribe($"_INBOX.client{i}.*", $"{i}")).ToList();
        for (var i = 0; i < clients * rounds; i++)
        {
            Assert.Equal([inboxes[i % clients]], cache.Get(router.Tree, Encoding.ASCII.GetBytes($"_INBOX.client{i % clients}.{i}")).Plain);
        }

        Assert.InRange(router.Tree.GetStatistics().MatchCount, clients, clients * rounds / 5);
    }

    [Fact]
    public void RemovedTwice_IsFalse()
    {
        var router = new SubjectRouter();
        using var client = new FakeClient(router);
        var subscription = client.Subscribe("a.*.>");
        Assert.True(router.Tree.Remove(subscription));
        Assert.False(router.Tree.Remove(subscription));
        Assert.Equal(0, router.Tree.GetStatistics().Count);
    }

    [Fact]
    public void Generation_GrowsWithEveryChange()
    {
        var router = new SubjectRouter();
        using var client = new FakeClient(router);
        var first = router.Tree.Generation;
        var subscription = client.Subscribe("a");
        var second = router.Tree.Generation;
        router.Tree.Remove(subscription);
        Assert.True(first < second && second < router.Tree.Generation);
    }

    [Fact]
    public void CachedMatch_IsForgottenWhenAPatternComes()
    {
        var router = new SubjectRouter();
        using var client = new FakeClient(router);
        var dispatcher = router.CreateDispatcher();
        Assert.Empty(dispatcher.Match("a.b"u8).Plain);
        client.Subscribe("a.*");
        Assert.Single(dispatcher.Match("a.b"u8).Plain);
        client.Subscribe("a.b", "2");
        Assert.Equal(2, dispatcher.Match("a.b"u8).Plain.Length);
    }

    /// <summary>A stream whose subject changes to an overlapping one would store a message twice, or lose it.</summary>
    [Fact]
    public async Task SubscriptionsThatReplaceEachOther_NeverMatchBothOrNeither()
    {
        var router = new SubjectRouter();
        var subscriber = new Deaf();
        var current = router.Subscribe("a.*"u8, subscriber);
        var replacing = Task.Run(
            () =>
            {
                for (var i = 0; i < 100_000; i++)
                {
                    var next = new InternalSubscription([.. i % 2 == 0 ? "a.>"u8 : "a.*"u8], subscriber, predicate: null, InterestScope.ThisServer);
                    router.Replace([current], [next]);
                    current = next;
                }
            },
            TestContext.Current.CancellationToken);
        do
        {
            Assert.Single(router.Tree.Match("a.b"u8).Internals);
        }
        while (!replacing.IsCompleted);

        await replacing;
    }

    private static Gen<string> OneOf(params string[] choices) => Gen.Int[0, choices.Length - 1].Select(index => choices[index]);

    private static void CheckAll(SubjectTree tree, List<ClientSubscription> live, string[] subjects)
    {
        foreach (var subject in subjects)
        {
            var bytes = Encoding.ASCII.GetBytes(subject);
            var result = tree.Match(bytes);
            ClientSubscription[] expected = [.. live.Where(one => Wildcards.Matches(one.Subject, bytes))];
            Assert.Equal(Names(expected.Where(static one => one.QueueGroup is null)), Names(result.Plain));
            string[] expectedGroups = [.. expected.Where(static one => one.QueueGroup is not null)
                .GroupBy(static one => Encoding.ASCII.GetString(one.QueueGroup!)).Select(static group => Names(group)).Order(StringComparer.Ordinal)];
            Assert.Equal(Array.Exists(expected, one => one.QueueGroup is null && bytes.AsSpan().SequenceEqual(one.Subject)), result.HasSubscriber(default));
            Assert.Equal(expectedGroups, result.QueueGroups.Select(static group => Names(group.Members)).Order(StringComparer.Ordinal));
        }
    }

    private static string Names(IEnumerable<ClientSubscription> subscriptions) =>
        string.Join(' ', subscriptions.Select(static one => Encoding.ASCII.GetString(one.Sid)).Order(StringComparer.Ordinal));

    private sealed class Deaf : IInternalSubscriber
    {
        public void OnMessage(in PublishedMessage message) => throw new NotSupportedException("Nothing is published.");

        public void OnReadCompleted(IPublisher publisher) => throw new NotSupportedException("Nothing is published.");
    }

    private sealed class Listener : IInternalSubscriber
    {
        public void OnMessage(in PublishedMessage message)
        {
        }

        public void OnReadCompleted(IPublisher publisher)
        {
        }
    }
}
