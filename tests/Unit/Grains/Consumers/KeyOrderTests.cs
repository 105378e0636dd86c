using System.Text;
using Bayou.Grains.Channels;
using Bayou.Grains.Consumers;
using Bayou.Grains.Interfaces.Messages;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Shared.Headers;
using Bayou.Records;
using Xunit;

namespace Bayou.Unit.Grains.Consumers;

public sealed class KeyOrderTests
{
    [Fact]
    public void HeldMessage_GoesOnlyWhenItsPredecessorIsInTheLog()
    {
        var order = new KeyOrder(maxRuns: 10);
        order.Start(1, key: 7, now: 1);
        order.Hold(2, key: 7);
        Assert.False(order.ShouldSettle);
        order.Finish(1);
        Assert.True(order.ShouldSettle);
        var count = order.BeginSettling();
        Assert.False(order.TryPeekReady(out _));
        order.Settle(count);
        Assert.True(order.TryPeekReady(out var next));
        Assert.Equal(2UL, next);
    }

    /// <summary>The next message of the key cannot be held then, so nothing else would ask the log.</summary>
    [Fact]
    public void FinishedMessage_IsSettledWhileNoMoreCanBeHeld()
    {
        var order = new KeyOrder(maxRuns: 1);
        order.Start(1, key: 7, now: 1);
        order.Start(2, key: 8, now: 1);
        order.Finish(2);
        Assert.False(order.ShouldSettle);
        order.Hold(3, key: 7);
        Assert.True(order.ShouldSettle);
        order.Settle(order.BeginSettling());
        Assert.Equal((false, false), (order.IsBusy(8), order.ShouldSettle));
    }

    [Fact]
    public void MillionMessagesOfOneKey_AreOneRun()
    {
        var order = new KeyOrder(maxRuns: 2);
        order.Start(1, key: 7, now: 1);
        for (var sequence = 2UL; sequence <= 1_000_001; sequence++)
        {
            order.Hold(sequence, key: 7);
        }

        Assert.Equal((1_000_000UL, false, 2UL), (order.WaitingCount, order.IsFull, order.FindFirstWaiting()));
        order.Hold(1_000_003, key: 7);
        Assert.True(order.IsFull);
    }

    [Fact]
    public void OlderMessage_IsHeldBeforeNewerOnes()
    {
        var order = new KeyOrder(maxRuns: 10);
        Array.ForEach<ulong>([9UL, 10, 3, 5, 4, 11], sequence => order.Hold(sequence, key: 7));
        var seen = new List<ulong>();
        for (; order.TryPeekReady(out var next); order.DropReady())
        {
            seen.Add(next);
        }

        Assert.Equal([3UL, 4, 5, 9, 10, 11], seen);
        Assert.Equal(0, order.KeyCount);
    }

    /// <summary>Messages are started, finished, settled and removed by chance, and the first half is inherited.</summary>
    [Fact]
    public void AnyHistory_KeepsEachKeyInOrder_AndLeavesNothingBehind()
    {
        for (var seed = 0; seed < 200; seed++)
        {
            var (random, order) = (new Random(seed), new KeyOrder(maxRuns: 1 + (seed % 40)));
            var keys = Enumerable.Range(0, 201).Select(_ => (ulong)random.Next(1 + (seed % 7))).ToArray();
            var open = Enumerable.Range(1, 200).Select(static one => (ulong)one).ToList();
            var (started, finished, next) = (new List<ulong>(), new List<ulong>(), 101UL);
            order.Inherit(new SequenceRange(1, 100));
            for (var step = 0; open.Count > 0; step++)
            {
                Assert.True(step < 100_000, $"Seed {seed} is stuck.");
                var choice = random.Next(100);
                if (choice == 0)
                {
                    order.Sweep(sequence => (sequence + (ulong)step) % 9 == 0).ForEach(sequence => Assert.True(open.Remove(sequence)));
                }
                else if (choice < 20)
                {
                    order.Settle(order.BeginSettling());
                    open.RemoveAll(finished.Contains);
                }
                else if (choice < 45 && started.Count > 0)
                {
                    finished.Add(started[random.Next(started.Count)]);
                    started.Remove(finished[^1]);
                    order.Finish(finished[^1]);
                }
                else if (order.TryPeekReady(out var sequence))
                {
                    order.StartReady(now: 1);
                    Start(sequence);
                }
                else if ((order.TryFindInherited(0, out sequence) || (sequence = next) <= 200) && !(order.IsFull && order.IsBusy(keys[sequence])))
                {
                    if (order.IsBusy(keys[sequence]))
                    {
                        order.Hold(sequence, keys[sequence]);
                    }
                    else
                    {
                        order.Start(sequence, keys[sequence], now: 1);
                        Start(sequence);
                    }

                    order.Claim(sequence);
                    next = Math.Max(next, sequence + 1);
                }
            }

            Assert.Equal((0, 0UL), (order.KeyCount, order.WaitingCount));

            void Start(ulong sequence)
            {
                Assert.Equal(open.Find(one => keys[one] == keys[sequence]), sequence);
                started.Add(sequence);
            }
        }
    }

    [Fact]
    public void RangesRemovedInOnePass_LeaveWhatSingleRemovalsLeave()
    {
        for (var seed = 0; seed < 500; seed++)
        {
            var (random, all, removed) = (new Random(seed), new RangeSet(), new RangeSet());
            for (var i = 0; i < 16; i++)
            {
                var first = (ulong)random.Next(80);
                (i % 2 == 0 ? all : removed).Add(new SequenceRange(first, first + (ulong)random.Next(12)));
            }

            var expected = Enumerable.Range(0, 100).Where(one => all.Contains((ulong)one) && !removed.Contains((ulong)one)).ToList();
            var single = new RangeSet(all);
            removed.Ranges.ToList().ForEach(single.Remove);
            all.RemoveAll(removed);
            Assert.Equal(expected, Enumerable.Range(0, 100).Where(one => all.Contains((ulong)one)));
            Assert.Equal(single.Ranges, all.Ranges);
        }
    }

    [Theory]
    [InlineData("subject", "", "orders.eu.17")]
    [InlineData("tokens:3", "", "17")]
    [InlineData("tokens:3,2,9", "", "17.eu.")]
    [InlineData("header:Order", "", "a b")]
    [InlineData("header:order", "", "")]
    [InlineData("json:id", """{"a":{"id":1},"id":42}""", "42")]
    [InlineData("json:a.id", """ {"b":[1],"a":{"id":"x\u0079"}}""", "xy")]
    [InlineData("json:a", """{"a":{"id":1}}""", "")]
    [InlineData("json:id", """{"a":""", "")]
    [InlineData("json:id", """{"id":"\ud800"}""", "")]
    [InlineData("json:id", "plain", "")]
    public void Key_IsFound_OrEmpty(string setting, string payload, string expected)
    {
        var builder = new RecordBatchBuilder(RecordEncryption.None);
        builder.Add(NewRecord.Of("orders.eu.17"u8, [], [], "NATS/1.0\r\nOrder: a b\r\n\r\n"u8, Encoding.UTF8.GetBytes(payload)));
        var bytes = builder.Build(0, 0);
        RecordBatchStamp.Apply(bytes, 1, timestamp: 1, term: 1, accountedBytes: 0);
        Assert.Equal(RecordBatchError.None, RecordBatch.TryRead(bytes, out var batch));
        var offset = 0;
        Assert.True(batch.TryReadAt(ref offset, 1, out var record));
        Assert.Equal(expected, Encoding.UTF8.GetString(MessageKey.Parse(setting)!.Find(record, new MessageSubjects("S"), RecordEncryption.None)));
    }

    [Theory]
    [InlineData(64)]
    [InlineData(400_000)]
    public void Key_IsFoundBehindDeepNesting(int depth) =>
        Key_IsFound_OrEmpty("json:id", $$"""{"a":{{new string('[', depth)}}{{new string(']', depth)}},"id":42}""", "42");

    [Theory]
    [InlineData("")]
    [InlineData("Subject")]
    [InlineData("subject:1")]
    [InlineData("tokens:")]
    [InlineData("tokens:0")]
    [InlineData("tokens:1,-2")]
    [InlineData("tokens:99999999999")]
    [InlineData("header:")]
    [InlineData("header:a b")]
    [InlineData("json:a..b")]
    public void WrongSetting_IsNoKey(string setting) => Assert.Null(MessageKey.Parse(setting));
}
