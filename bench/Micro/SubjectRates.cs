using System.Buffers;
using System.Text;
using Bayou.Storage.Subjects;

namespace Bayou.Micro;

/// <summary>
/// Memory and speed of the subject index of a channel with many subjects, in an order that no processor cache knows. Memory is the growth of the heap after a
/// collection, and time is that of the processor, so that other programs matter less.
/// </summary>
internal static class SubjectRates
{
    private const int Keys = 1_000_000;
    private const int Messages = 10_000_000;
    private const int KeyBytes = 20;
    private const int LookUps = 1_000_000;

    public static void Measure()
    {
        var random = new Random(1);
        MeasureSet(random);
        MeasureIndex("keys of 20 bytes at random", random, _ => random.GetString("abcdefghijklmnopqrstuvwxyz0123456789", KeyBytes));
        MeasureIndex("keys of 20 bytes in a bucket", random, static number => $"$KV.stock.it{number:D8}");
        MeasureOneSubject(random);
    }

    private static void MeasureSet(Random random)
    {
        Console.WriteLine($"{Messages:N0} messages, half of them gone at random");
        var gone = Enumerable.Range(1, Messages).Select(static number => (ulong)number).ToArray();
        random.Shuffle(gone);
        gone = gone[..(Messages / 2)];
        var set = new SequenceSet();
        var before = GC.GetTotalMemory(forceFullCollection: true);
        Time("add", gone.Length, i => set.Add(gone[i], gone[i]));
        Print("memory", $"{GC.GetTotalMemory(forceFullCollection: true) - before:N0} bytes");
        Time("contains", gone.Length, i => set.Contains(gone[i]));
        Time("next outside", gone.Length, i => set.NextOutside(gone[i]));
        var writer = new ArrayBufferWriter<byte>();
        Time("write", 1, _ => set.WriteTo(writer));
        Time("read", 1, _ => SequenceSet.Read(writer.WrittenSpan));
        GC.KeepAlive(set);
    }

    private static void MeasureIndex(string title, Random random, Func<int, string> name)
    {
        var keys = new KeysInTurn(random, name);
        Console.WriteLine($"{Environment.NewLine}{Keys:N0} {title}");
        var index = new SubjectIndex();
        var before = GC.GetTotalMemory(forceFullCollection: true);
        var sequence = 0UL;
        Time("add", Keys, i => index.Add(keys[i], ++sequence, 128));
        var once = GC.GetTotalMemory(forceFullCollection: true) - before;
        Print("memory", $"{(double)once / Keys:N1} bytes/key");
        var loader = new SubjectLoader(new SubjectIndex().AddRange);
        Time("load", Keys, i => loader.Add(keys[i], (ulong)i + 1, 128));

        keys.Shuffle();
        Time("newest", LookUps, i => index.TryFindNewest(keys[i], out _, out _));
        Time("put, history 1", LookUps, i =>
        {
            index.TryFindNewest(keys[i], out var last, out _);
            index.Add(keys[i], ++sequence, 128);
            index.Remove(keys[i], last, out _);
        });
        var all = SubjectFilter.All;
        var near = new SubjectFilter("*"u8.ToArray(), "$KV.*.*"u8.ToArray());
        Time("count of >", 1, _ => index.CountAfter(all, 0));
        Time("count of * and $KV.*.*", 1, _ => index.CountAfter(near, 0));
        Time("the last 100 of >", 1, _ => index.CountAfter(all, sequence - 100));
        Time("newest of >", 1, _ => index.TryFindNewest(all, out var _, out var _));

        for (var more = 0; more < 4; more++)
        {
            keys.Shuffle();
            Time("add another", Keys, i => index.Add(keys[i], ++sequence, 128));
        }

        Print("memory", $"{(double)(GC.GetTotalMemory(forceFullCollection: true) - before - once) / Keys / 4:N1} bytes for each further message");
        var first = sequence - (ulong)index.MessageCount;
        Time("trim by one", LookUps, _ => index.TrimBelow(++first));
        GC.KeepAlive(keys);
    }

    private static void MeasureOneSubject(Random random)
    {
        Console.WriteLine($"{Environment.NewLine}{Messages:N0} messages of one subject");
        var index = new SubjectIndex();
        var subject = "orders.all"u8.ToArray();
        var before = GC.GetTotalMemory(forceFullCollection: true);
        var sequence = 0UL;
        Time("add", Messages, _ => index.Add(subject, ++sequence, (uint)random.Next(100, 1000)));
        Print("memory", $"{(double)(GC.GetTotalMemory(forceFullCollection: true) - before) / Messages:N1} bytes/message");
        Time("remove one inside", LookUps, _ => index.Remove(subject, (ulong)random.Next(1, Messages), out var _));
        var first = 0UL;
        Time("trim by one", LookUps, _ => index.TrimBelow(++first));
    }

    private static void Time(string what, int count, Action<int> act)
    {
        var start = Environment.CpuUsage.TotalTime;
        for (var i = 0; i < count; i++)
        {
            act(i);
        }

        var taken = Environment.CpuUsage.TotalTime - start;
        Print(what, count == 1 ? $"{taken.TotalMilliseconds:N2} ms" : $"{taken.TotalNanoseconds / count:N0} ns");
    }

    private static void Print(string what, string value) => Console.WriteLine($"  {what,-24}{value}");

    /// <summary>Keys in random order that lie in memory in the order of their use, since in a server they have just arrived and are in the cache.</summary>
    private sealed class KeysInTurn
    {
        private readonly Random _random;
        private readonly string[] _names;
        private readonly byte[] _bytes = new byte[Keys * KeyBytes];

        public KeysInTurn(Random random, Func<int, string> name)
        {
            _random = random;
            _names = [.. Enumerable.Range(0, Keys).Select(name)];
            Shuffle();
        }

        public ReadOnlySpan<byte> this[int number] => _bytes.AsSpan(number * KeyBytes, KeyBytes);

        public void Shuffle()
        {
            _random.Shuffle(_names);
            for (var i = 0; i < Keys; i++)
            {
                Encoding.ASCII.GetBytes(_names[i], _bytes.AsSpan(i * KeyBytes));
            }
        }
    }
}
