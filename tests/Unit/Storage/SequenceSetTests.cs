using System.Buffers;
using Bayou.Storage.Subjects;
using CsCheck;
using Xunit;

namespace Bayou.Unit.Storage;

/// <summary>A set of sequences against an array with a place for each.</summary>
public sealed class SequenceSetTests
{
    private const int Chunk = 1 << 16;
    private const int Numbers = 4 * Chunk;

    /// <summary>Positions, more often near the borders of chunks than elsewhere.</summary>
    private static readonly Gen<int> Positions = Gen.OneOf(
        Gen.Int[0, Numbers - 1],
        Gen.Select(Gen.Int[0, 4], Gen.Int[-3, 3]).Select(static (chunk, offset) => Math.Clamp((chunk * Chunk) + offset, 0, Numbers - 1)));

    private static readonly Gen<(int Action, int At, int Length, int Step)[]> Histories =
        Gen.Select(Gen.Int[0, 9], Positions, Gen.OneOf(Gen.Int[1, 9], Gen.Int[1, 9000], Gen.Int[1, Numbers]), Gen.Int[1, 9]).Array[1, 12];

    [Fact]
    public void Set_HoldsWhatAnArrayHolds() => Gen.Select(Histories, Positions, Positions).ForAll(
        (steps, one, other) =>
        {
            var set = new SequenceSet();
            var model = new bool[Numbers];
            foreach (var step in steps)
            {
                Apply(step, set, model);
            }

            var ranges = RangesOf(model);
            AssertSame<(ulong, ulong)>([.. ranges], [.. set.Ranges()]);
            Assert.Equal((ulong)model.AsSpan().Count(true), set.Count);

            var (first, last) = (Math.Min(one, other), Math.Max(one, other));
            Assert.Equal(model[one], set.Contains((ulong)one));
            Assert.Equal((ulong)model.AsSpan(first, last - first + 1).Count(true), set.CountIn((ulong)first, (ulong)last));
            var outside = model.AsSpan(first).IndexOf(false);
            Assert.Equal((ulong)(outside < 0 ? Numbers : first + outside), set.NextOutside((ulong)first));

            // Equal sets have equal bytes, however they were made, and the bytes give an equal set.
            var fresh = new SequenceSet();
            ranges.Reverse();
            ranges.ForEach(range => fresh.Add(range.First, range.Last));
            var bytes = Write(set);
            AssertSame<byte>(bytes, Write(fresh));
            var read = SequenceSet.Read(bytes);
            AssertSame<(ulong, ulong)>([.. ranges], [.. read.Ranges().Reverse()]);
            Assert.Equal(set.Count, read.Count);
            AssertSame<byte>(bytes, Write(read));
        },
        cases: Math.Max(1, PropertyCases.Count / 100));

    [Fact]
    public void HalfOfTheNumbersAtRandom_TakeABitEach()
    {
        var random = new Random(1);
        var set = new SequenceSet();
        for (var number = 0UL; number < 16 * Chunk; number++)
        {
            if (random.Next(2) == 0)
            {
                set.Add(number, number);
            }
        }

        Assert.InRange(Write(set).Length, 16 * Chunk / 8, (16 * Chunk / 8) + (16 * 8));
    }

    [Fact]
    public void BillionsInARow_TakeNothing()
    {
        var set = new SequenceSet();
        set.Add(2, 1_000_000_000_000_000);
        set.Add(1_000_000_000_000_002, ulong.MaxValue - 1);

        Assert.Equal(ulong.MaxValue - 3, set.Count);
        Assert.Equal(1_000_000_000_000_001UL, set.NextOutside(2));
        Assert.Equal(ulong.MaxValue, set.NextOutside(1_000_000_000_000_002));
        Assert.InRange(Write(set).Length, 1, 100);

        set.RemoveBelow(1UL << 40);
        Assert.Equal([(1UL << 40, 1_000_000_000_000_000UL), (1_000_000_000_000_002, ulong.MaxValue - 1)], set.Ranges());
    }

    [Fact]
    public void OtherBytes_AreRefusedOrGiveASoundSet() => Gen.Select(Histories, Gen.Int[0, 99], Gen.Byte).ForAll(
        (steps, where, value) =>
        {
            var set = new SequenceSet();
            set.Add(5, 5);
            set.Add(70_000, 70_009);
            set.Add(200_000, 900_000);
            var bytes = Write(set);
            bytes[where % bytes.Length] ^= value;
            try
            {
                var read = SequenceSet.Read(bytes.AsSpan(0, bytes.Length - (steps.Length % 3)));
                Assert.Equal(read.Count, read.Ranges().Aggregate(0UL, static (sum, range) => sum + range.Last - range.First + 1));
                Assert.Equal(Write(read), Write(SequenceSet.Read(Write(read))));
            }
            catch (InvalidDataException)
            {
            }
        },
        cases: PropertyCases.Count);

    /// <summary>The writer publishes its position, and readers must see everything that it had added before.</summary>
    [Fact]
    public async Task Readers_SeeWhatWasAddedBeforeTheyAsked()
    {
        var order = Enumerable.Range(0, 3 * Chunk / 2).Select(static number => (ulong)number * 2).ToArray();
        new Random(1).Shuffle(order);
        var set = new SequenceSet();
        var added = 0;
        var first = 0UL;
        var writer = Task.Run(
            () =>
            {
                for (var i = 0; i < order.Length; i++)
                {
                    set.Add(order[i], order[i] + (order[i] % 3 == 0 ? 1UL : 0));
                    Volatile.Write(ref added, i + 1);
                    if (i % 1000 == 0)
                    {
                        Volatile.Write(ref first, (ulong)i / 2);
                        set.RemoveBelow((ulong)i / 2);
                    }
                }
            },
            TestContext.Current.CancellationToken);

        var random = new Random(2);
        while (!writer.IsCompleted)
        {
            var count = Volatile.Read(ref added);
            if (count > 0)
            {
                var number = order[random.Next(count)];
                var isThere = set.Contains(number) && set.NextOutside(number) > number;
                Assert.True(isThere || number < Volatile.Read(ref first), $"{number} is missing");
                Assert.False(number % 3 != 0 && set.Contains(number + 1), $"{number + 1} was never put in");
                set.CountIn(number, number + Chunk);
            }
        }

        await writer;
    }

    private static void Apply((int Action, int At, int Length, int Step) step, SequenceSet set, bool[] model)
    {
        var (action, at, length, distance) = step;
        var end = Math.Min(Numbers, at + length);
        switch (action)
        {
            case 0:
                set.RemoveBelow((ulong)at);
                model.AsSpan(0, at).Clear();
                break;
            case < 5:
                set.Add((ulong)at, (ulong)end - 1);
                model.AsSpan(at, end - at).Fill(true);
                break;
            default:
                for (var i = 0; i < Math.Min(length, 9000) && at + (i * distance) < Numbers; i++)
                {
                    set.Add((ulong)(at + (i * distance)), (ulong)(at + (i * distance)));
                    model[at + (i * distance)] = true;
                }

                break;
        }
    }

    private static List<(ulong First, ulong Last)> RangesOf(ReadOnlySpan<bool> model)
    {
        var ranges = new List<(ulong, ulong)>();
        for (var at = 0; model[at..].IndexOf(true) is var skip and >= 0;)
        {
            at += skip;
            var length = model[at..].IndexOf(false);
            length = length < 0 ? model.Length - at : length;
            ranges.Add(((ulong)at, (ulong)(at + length - 1)));
            at += length;
        }

        return ranges;
    }

    /// <summary>Compares two spans, which is much faster than comparing them as collections as long as they are equal.</summary>
    private static void AssertSame<T>(ReadOnlySpan<T> expected, ReadOnlySpan<T> actual)
        where T : IEquatable<T>
    {
        if (!expected.SequenceEqual(actual))
        {
            Assert.Equal(expected.ToArray(), actual.ToArray());
        }
    }

    private static byte[] Write(SequenceSet set)
    {
        var writer = new ArrayBufferWriter<byte>();
        set.WriteTo(writer);
        return writer.WrittenSpan.ToArray();
    }
}
