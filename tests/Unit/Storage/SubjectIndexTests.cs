using System.Text;
using Bayou.Records;
using Bayou.Storage.Subjects;
using CsCheck;
using Xunit;

namespace Bayou.Unit.Storage;

/// <summary>The index by subject against a sorted dictionary of lists.</summary>
public sealed class SubjectIndexTests
{
    private static readonly string[] Tokens = ["a", "b", "ab", "orders", "orders-of-yesterday", "é", "*x", "\x01"];

    private static readonly string[] Filters =
        [">", "*", "a.>", "a.*", "*.b", "*.*.ab", "a.*.b", "orders.>", "orders.orders.orders", "orders-of-yesterday", "é.*.>", "*x.>", "nobody.>", "b"];

    private static readonly Gen<string> Subjects =
        Gen.Select(Gen.Int[0, Tokens.Length - 1], Gen.Int[0, Tokens.Length - 1], Gen.Int[0, Tokens.Length - 1], Gen.Int[1, 3])
            .Select(static (one, two, three, count) => string.Join('.', new[] { Tokens[one], Tokens[two], Tokens[three] }.Take(count)));

    private static readonly Gen<SubjectFilter> AnyFilter = Gen.Int[0, Filters.Length - 1].Array[1, 3]
        .Select(static some => new SubjectFilter([.. some.Select(static one => Bytes(Filters[one]))]));

    private static readonly Gen<(int Action, string Subject, int Amount)[]> Histories =
        Gen.Select(Gen.Int[0, 19], Subjects, Gen.Int[0, 300]).Array[1, 120];

    [Fact]
    public void Index_HoldsWhatADictionaryHolds() => Gen.Select(Histories, AnyFilter, AnyFilter, Gen.Int[0, 150]).ForAll(
        (steps, purged, filter, at) =>
        {
            // Pages of a few subjects, and lists of a few messages.
            var index = new SubjectIndex(pageBytes: 100, pagesOfBranch: 4);
            var model = new Model();
            foreach (var (action, subject, amount) in steps)
            {
                switch (action)
                {
                    case 0:
                        model.TrimBelow(SubjectFilter.All, (ulong)amount / 2);
                        index.TrimBelow((ulong)amount / 2);
                        break;
                    case 1:
                        model.TrimBelow(purged, (ulong)amount);
                        index.TrimBelow(purged, (ulong)amount);
                        break;
                    case < 8:
                        var (from, sequence) = model.Pick(subject, amount);
                        Assert.Equal(model.Remove(from, sequence, out var expected), index.Remove(Bytes(from), sequence, out var size));
                        Assert.Equal(expected, size);
                        break;
                    case 8:
                        for (var i = 0; i < amount / 10; i++)
                        {
                            model.Add(subject, (uint)(amount * i), index);
                        }

                        break;
                    default:
                        model.Add(subject, (uint)(amount * amount), index);
                        break;
                }
            }

            model.AssertIs(index);
            model.AssertAnswers(index, filter, (ulong)at);
        },
        cases: Math.Max(1, PropertyCases.Count / 5));

    [Fact]
    public void LoadedIndex_HoldsTheSame_WhereSubjectsHaveManyMessages()
    {
        var (model, random) = (new Model(), new Random(1));
        var loaded = new SubjectIndex(pageBytes: 100, pagesOfBranch: 4);
        var loader = new SubjectLoader(loaded.AddRange, capacity: 1000);
        for (var i = 0; i < 2500; i++)
        {
            var subject = $"a.{random.Next(1 + random.Next(1 + random.Next(40)))}";
            model.Add(subject, (uint)i, new SubjectIndex());
            loader.Add(Bytes(subject), (ulong)i + 1, (uint)i);
        }

        loader.Flush();
        model.AssertIs(loaded);
    }

    [Fact]
    public void LoadedIndex_HoldsTheSame() => Subjects.Array[0, 200].ForAll(
        static subjects =>
        {
            var model = new Model();
            var loaded = new SubjectIndex(pageBytes: 100, pagesOfBranch: 4);
            var loader = new SubjectLoader(loaded.AddRange, capacity: 30);
            for (var i = 0; i < subjects.Length; i++)
            {
                model.Add(subjects[i], (uint)i, new SubjectIndex());
                loader.Add(Bytes(subjects[i]), (ulong)i + 1, (uint)i);
            }

            loader.Flush();
            model.AssertIs(loaded);
        },
        cases: Math.Max(1, PropertyCases.Count / 5));

    /// <summary>Pages and blocks have the sizes of a server, with more subjects than one branch has.</summary>
    [Fact]
    public void ManySubjectsAndMessages_AreAllFound()
    {
        var random = new Random(1);
        var index = new SubjectIndex();
        var model = new Model();
        for (var i = 0; i < 40_000; i++)
        {
            model.Add(i % 4 == 0 ? "orders.all" : $"$KV.stock.item-{random.Next(20_000)}", (uint)random.Next(1000), index);
        }

        model.AssertIs(index);
        model.TrimBelow(SubjectFilter.All, 30_000);
        index.TrimBelow(30_000);
        model.AssertIs(index);
        model.AssertAnswers(index, new SubjectFilter("$KV.*.item-1"u8.ToArray(), "orders.*"u8.ToArray()), 35_000);
    }

    [Fact]
    public void SubjectsOfAnyLength_StandSideBySide()
    {
        var index = new SubjectIndex();
        var model = new Model();
        for (var i = 0; i < 100; i++)
        {
            model.Add(new string('a', i * 37 % 101 * 60) + (char)('b' + (i % 7)), 1, index);
        }

        model.AssertIs(index);
    }

    [Fact]
    public void LookUps_AllocateNothing()
    {
        var index = new SubjectIndex();
        var model = new Model();
        for (var i = 0; i < 3000; i++)
        {
            model.Add($"a.{i % 1500}.c", 1, index);
        }

        var filter = new SubjectFilter("a.*.c"u8.ToArray());
        Assert.Equal(2500, index.CountAfter(filter, 500));

        // A garbage collection in between counts what the thread had in reserve.
        Assert.Contains(0, Enumerable.Range(0, 5).Select(attempt =>
        {
            var before = GC.GetAllocatedBytesForCurrentThread();
            var isThere = index.TryFindNewest("a.77.c"u8, out _, out _) & index.TryFindOldest("a.77.c"u8, out _, out _) & index.CountOf("a.77.c"u8) == 2
                & index.TryFindNext(filter, 100, out _) & index.TryFindNewest(filter, out _, out _) & index.CountAfter(filter, 500) == 2500;
            var allocated = GC.GetAllocatedBytesForCurrentThread() - before;
            Assert.True(isThere);
            return allocated;
        }));
    }

    [Fact]
    public void MessageThatIsNotTheNewest_IsRefused()
    {
        var index = new SubjectIndex();
        index.Add("a"u8, 7, 1);
        index.Add("b"u8, 3, 1);
        Assert.Throws<ArgumentOutOfRangeException>(() => index.Add("a"u8, 7, 1));
        Assert.Throws<ArgumentOutOfRangeException>(() => index.Add("c"u8, 0, 1));
        Assert.Equal((2, 2), (index.SubjectCount, index.MessageCount));
    }

    [Fact]
    public void Filter_MatchesAsTheGatewayDoes() => Gen.Select(Subjects, Gen.Int[0, Filters.Length - 1]).SampleMany(static (subject, filter) => Assert.Equal(
        Wildcards.Matches(Bytes(Filters[filter]), Bytes(subject)), new SubjectFilter(Bytes(Filters[filter])).Matches(Bytes(subject))));

    private static byte[] Bytes(string text) => Encoding.UTF8.GetBytes(text);

    private sealed class Model
    {
        // The order of these names is that of their bytes.
        private readonly SortedDictionary<string, List<(ulong Sequence, uint Size)>> _subjects = new(StringComparer.Ordinal);

        private ulong _last;

        public void Add(string subject, uint size, SubjectIndex index)
        {
            if (!_subjects.TryGetValue(subject, out var messages))
            {
                _subjects.Add(subject, messages = []);
            }

            messages.Add((++_last, size));
            index.Add(Bytes(subject), _last, size);
        }

        /// <summary>Picks a message of the subject, if there is one, or one that is missing.</summary>
        public (string Subject, ulong Sequence) Pick(string subject, int number) => _subjects.TryGetValue(subject, out var messages) && number % 10 > 0
            ? (subject, messages[number % messages.Count].Sequence)
            : (subject, (ulong)number);

        public bool Remove(string subject, ulong sequence, out uint size)
        {
            size = 0;
            if (!_subjects.TryGetValue(subject, out var messages) || messages.FindIndex(message => message.Sequence == sequence) is not (var at and >= 0))
            {
                return false;
            }

            size = messages[at].Size;
            messages.RemoveAt(at);
            if (messages.Count == 0)
            {
                _subjects.Remove(subject);
            }

            return true;
        }

        public void TrimBelow(SubjectFilter filter, ulong first)
        {
            foreach (var (subject, messages) in Matching(filter))
            {
                messages.RemoveAll(message => message.Sequence < first);
                if (messages.Count == 0)
                {
                    _subjects.Remove(subject);
                }
            }
        }

        public void AssertIs(SubjectIndex index)
        {
            Assert.Equal((_subjects.Count, _subjects.Values.Sum(static messages => messages.Count)), (index.SubjectCount, index.MessageCount));
            var subjects = index.Subjects(SubjectFilter.All);
            foreach (var (subject, messages) in _subjects)
            {
                var bytes = Bytes(subject);
                Assert.True(subjects.MoveNext());
                Assert.Equal(bytes, subjects.Subject);
                Assert.Equal((messages.Count, messages[^1].Sequence), (subjects.Count, subjects.NewestSequence));
                Assert.Equal(messages.Count, index.CountOf(bytes));
                Assert.True(index.TryFindNewest(bytes, out var sequence, out var size));
                Assert.Equal(messages[^1], (sequence, size));
                Assert.True(index.TryFindOldest(bytes, out sequence, out size));
                Assert.Equal(messages[0], (sequence, size));
            }

            Assert.False(subjects.MoveNext());
            Assert.Equal(_subjects.Values.SelectMany(static messages => messages).Order(), index.MatchingMessages(SubjectFilter.All, ulong.MaxValue).Order());
        }

        public void AssertAnswers(SubjectIndex index, SubjectFilter filter, ulong at)
        {
            var matching = Matching(filter);
            var messages = matching.SelectMany(static subject => subject.Value).Order().ToList();
            Assert.Equal(messages.Count(message => message.Sequence > at), index.CountAfter(filter, at));
            Assert.Equal(messages.Where(message => message.Sequence < at), index.MatchingMessages(filter, at).Order());
            var newest = matching.Select(subject => subject.Value.LastOrDefault(message => message.Sequence <= at).Sequence);
            Assert.Equal(newest.Where(static sequence => sequence > 0).Order(), index.ListNewest(filter, at));

            var next = messages.Find(message => message.Sequence > at);
            Assert.Equal(next.Sequence != 0, index.TryFindNext(filter, at, out var sequence));
            Assert.Equal(next.Sequence, sequence);
            Assert.Equal(messages.Count > 0, index.TryFindNewest(filter, out sequence, out var size));
            Assert.Equal(messages.LastOrDefault(), (sequence, size));

            // Page by page, three subjects each.
            var found = new List<string>();
            for (var last = Array.Empty<byte>(); ;)
            {
                var page = index.Subjects(filter, last);
                var count = 0;
                for (; count < 3 && page.MoveNext(); count++)
                {
                    last = page.Subject.ToArray();
                    found.Add(Encoding.UTF8.GetString(last));
                }

                if (count < 3)
                {
                    break;
                }
            }

            Assert.Equal(matching.Select(static subject => subject.Key), found);
        }

        private List<KeyValuePair<string, List<(ulong Sequence, uint Size)>>> Matching(SubjectFilter filter) =>
            [.. _subjects.Where(subject => filter.Matches(Bytes(subject.Key)))];
    }
}
