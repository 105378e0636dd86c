using System.Reflection;
using Bayou.Grains.ChannelReplicas;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.MirrorsAndSources;
using Bayou.Records;
using Bayou.Unit.Grains.Consumers;
using Xunit;

namespace Bayou.Unit.Grains.MirrorsAndSources;

public sealed class SourceFeedTests
{
    /// <summary>A crash of the origin loses a report, and the removals of earlier ones that it had not confirmed.</summary>
    [Theory]
    [InlineData("a large b")]
    [InlineData("large a large large b c large")]
    [InlineData("a b | large | c | large d")]
    public async Task JobsThatAreStored_LeaveTheQueue_WheneverItCrashes_AndThoseSetAsideStay(string jobs)
    {
        for (var (crashAt, hasCrashed) = (1, true); hasCrashed; crashAt++)
        {
            await using var fixture = await ConsumerFixture.StartAsync();
            var queue = new CrashingQueue(jobs, crashAt);
            await AddSourceAsync(fixture);
            while (!queue.IsRead)
            {
                await RunFeedAsync(fixture, request => Task.FromResult(queue.Copy(request)));
            }

            Assert.Equal(jobs.Split(' ').Where(static job => job == "large"), queue.Left);
            Assert.Equal(jobs.Split(' ').Count(static job => job is not ("large" or "|")), (int)fixture.Channel.LastSequence);
            hasCrashed = queue.Requests >= crashAt;
        }
    }

    /// <summary>A restore or a move gives the origin another group. The source then compares times, to find what the two have in common.</summary>
    [Theory]
    [InlineData(-1)]
    [InlineData(1)]
    public async Task OriginInAnotherGroup_IsNotCopiedAgain_WhateverItsClockSays(int hoursAhead)
    {
        await using var origin = await ConsumerFixture.StartAsync();
        await using var fixture = await ConsumerFixture.StartAsync();
        var (filling, time) = (new StreamCopy(origin.Channel), UnixTime.Add(fixture.Channel.NowNanoseconds, TimeSpan.FromHours(hoursAhead)));
        await filling.BeginAsync();
        await AddSourceAsync(fixture);
        for (var group = 1UL; group <= 3; group++)
        {
            time = UnixTime.Add(time, TimeSpan.FromSeconds(1));
            await filling.AppendAsync([new StoredMessage(group, time, "s.job", [], [])]);
            await origin.Channel.Replica.QueryAsync(static () => true);
            var incarnation = new StreamIncarnation(group, Created: 1);
            await RunFeedAsync(fixture, async request =>
                request.Report is { } report && report.Origin != incarnation
                    ? (await StreamExcerpts.IntroduceAsync(origin.Channel, incarnation, report, request.After))!
                : request.After < origin.Channel.LastSequence ? StreamExcerpts.Read(origin.Channel, request.After, []) with { Origin = incarnation }
                : throw new InvalidDataException("There is nothing more."));
            Assert.Equal(group, await fixture.Channel.QueryAsync(static machine => machine.LastSequence));
        }
    }

    private static Task<bool> AddSourceAsync(ConsumerFixture fixture) => fixture.Channel.Replica.QueryAsync(() =>
    {
        fixture.Channel.Follow(fixture.Channel.Stream! with { MaxMessageBytes = 3, Sources = [new StreamSource { Name = "Q" }] });
        return true;
    });

    /// <summary>Runs a feed, as a new leader would, until the origin ends it with an <see cref="InvalidDataException"/>.</summary>
    private static async Task RunFeedAsync(ConsumerFixture fixture, Func<ExcerptRequest, Task<StreamExcerpt>> copy)
    {
        var (grains, stream) = (DispatchProxy.Create<IGrainFactory, QueueGrains>(), fixture.Channel.Stream!);
        ((QueueGrains)grains).Copy = copy;
        var reader = new UpstreamReader("S", stream.Sources[0], grains, fixture.Time, static _ => true, static _ => { });
        var feed = new SourceFeed(fixture.Channel, stream, reader, fixture.Time, deduplicates: false);
        await Assert.ThrowsAsync<InvalidDataException>(async () =>
        {
            while (true)
            {
                await feed.RunAsync(ConsumerFixture.Cancellation);
            }
        });

        // The feed may have ended on the store's own thread.
        await Task.Yield();
    }

    /// <summary>A work queue whose answers end at each bar, and which fails one request. It ends the feed when that has read everything.</summary>
    private sealed class CrashingQueue(string jobs, int crashAt)
    {
        private static readonly StreamIncarnation Origin = new(Group: 7, Created: 1);

        private readonly string[] _jobs = [.. jobs.Split(' ').Where(static job => job != "|")];
        private readonly int[] _pages = [.. jobs.Split(" | ").SelectMany(static (page, number) => page.Split(' ').Select(_ => number))];
        private readonly HashSet<ulong> _removed = [];
        private readonly HashSet<ulong> _removedSoon = [];

        public int Requests { get; private set; }

        public bool IsRead { get; private set; }

        public IEnumerable<string> Left => _jobs.Where((_, place) => !_removed.Union(_removedSoon).Contains((ulong)place + 1));

        public StreamExcerpt Copy(ExcerptRequest request)
        {
            Assert.InRange(Requests, 0, 100);
            if (++Requests == crashAt)
            {
                _removedSoon.Clear();
                throw new InvalidDataException("The origin has crashed.");
            }

            var report = request.Report!;
            if (report.Origin != Origin)
            {
                return new StreamExcerpt([], Last: 0, PendingCount: 0) { Origin = Origin };
            }

            var all = Enumerable.Range(1, _jobs.Length).Select(static sequence => (ulong)sequence).ToList();
            _removedSoon.UnionWith(all.Where(sequence => report.PassedTo < sequence && sequence <= request.After));
            _removed.UnionWith(all.Where(sequence => report.Stored.Any(range => range.First <= sequence && sequence <= range.Last)));
            if (IsRead = request.After == all[^1])
            {
                throw new InvalidDataException("There is nothing more.");
            }

            var page = all.Where(sequence => sequence > request.After && _pages[sequence - 1] == _pages[request.After]).ToList();
            var messages = page.Select(sequence => new StoredMessage(sequence, 1, "s.job", [], new byte[_jobs[sequence - 1].Length], IsEncrypted: false));
            return new StreamExcerpt([.. messages], page[^1], PendingCount: 0) { Origin = Origin, IsOfWorkQueue = true, RemovesCopied = true };
        }
    }

    /// <summary>Stands for the grain factory, the grain of all streams, and the grain of the queue.</summary>
    public class QueueGrains : DispatchProxy
    {
        internal Func<ExcerptRequest, Task<StreamExcerpt>>? Copy { get; set; }

        protected override object? Invoke(MethodInfo? targetMethod, object?[]? args)
        {
            switch (targetMethod!.Name)
            {
                case nameof(IStreamsGrain.FindAsync):
                    return Task.FromResult<StreamSettings?>(new StreamSettings { Name = "Q", Channel = "*Q" });
                case nameof(IStreamGrain.CopyAsync):
                    return Copy!((ExcerptRequest)args![0]!);
                default:
                    var grain = (QueueGrains)Create(targetMethod.ReturnType, typeof(QueueGrains));
                    grain.Copy = Copy;
                    return grain;
            }
        }
    }
}
