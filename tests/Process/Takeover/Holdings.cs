using System.Globalization;
using System.Text.Json;
using Xunit;
using static Bayou.TestKit.Nats.ShownStreams;

namespace Bayou.ProcessTests.Takeover;

/// <summary>The messages of a server, and those that each consumer has yet to deliver, by the lines of an <see cref="Observation"/>.</summary>
/// <param name="lines">Those lines.</param>
/// <param name="infos">What the server has shown of each consumer before.</param>
internal sealed class Holdings(List<string> lines, IReadOnlyDictionary<(string Stream, string Consumer), JsonElement>? infos = null)
{
    /// <summary>Messages, ends, known ids and settings. Times of creation and numbers of deliveries may change in a move.</summary>
    private readonly HashSet<string> _facts = [.. lines.Where(static line =>
        line.Split(' ') is [_, "message" or "ends" or "repeated" or "settings", ..] or [_, "consumer", _, "settings", ..])];

    private readonly HashSet<Debt> _debts = [.. ReadDebts(lines)];

    /// <summary>The streams that lack a message between two others.</summary>
    public IEnumerable<string> WithGaps => _facts.Select(static line => line.Split(' ')).Where(static words => words[1] is "message" or "ends")
        .GroupBy(static words => NameOf(words[0]), static words => long.Parse(words[words[1] == "ends" ? 3 : 2], CultureInfo.InvariantCulture))
        .Where(static stream => stream.Max() - stream.Min() + 1 > stream.Count() - 1 && stream.Count() > 1).Select(static stream => stream.Key);

    /// <summary>The streams in which another look has seen other messages.</summary>
    public IEnumerable<string> FindChanged(Holdings other) => _facts.Except(other._facts).Concat(other._facts.Except(_facts))
        .Where(static line => line.Split(' ')[1] != "consumer").Select(static line => NameOf(StreamOf(line))).Distinct();

    /// <summary>Whether a consumer that goes on at its ack floor here would get a message.</summary>
    public bool IsAboveFloor(Debt debt) => debt.Sequence > infos![(debt.Stream, debt.Consumer)].GetProperty("ack_floor").Number("stream_seq");

    /// <summary>Requires that a copy has the same messages and settings as this original, and delivers all that it would.</summary>
    /// <param name="copy">The copy.</param>
    /// <param name="way">Names the copy in a failure.</param>
    /// <param name="isJudged">Whether a stream is compared.</param>
    /// <param name="mayRepeat">Whether the copy may deliver a message that the original would not.</param>
    public void AssertKeptBy(Holdings copy, string way, Func<string, bool> isJudged, Func<Debt, bool> mayRepeat)
    {
        Assert.True(_debts.Count(debt => isJudged(debt.Stream)) > 20, $"{way}: too few deliveries were compared.");
        string[] faults =
        [
            .. Some("lacks", _facts.Except(copy._facts)),
            .. Some("adds", copy._facts.Except(_facts)),
            .. Name("never delivers", _debts.Except(copy._debts)),
            .. Name("also delivers", copy._debts.Except(_debts).Where(debt => debt.Stream != RandomReaders.Queue && !mayRepeat(debt))),
        ];
        Assert.True(faults.Length == 0, $"{way}\n{string.Join('\n', faults)}");

        IEnumerable<string> Some(string fault, IEnumerable<string> facts) => facts.GroupBy(static line => NameOf(StreamOf(line)))
            .Where(stream => isJudged(stream.Key)).SelectMany(static stream => stream.Take(4)).Select(line => $"{fault} {line}");

        IEnumerable<string> Name(string fault, IEnumerable<Debt> debts) => debts.Where(debt => isJudged(debt.Stream))
            .GroupBy(static debt => (debt.Stream, debt.Consumer), static debt => debt.Sequence)
            .Select(one => $"{fault} {string.Join(' ', one)}: {one.Key}\n  original: {Describe(one.Key)}\n  copy: {copy.Describe(one.Key)}");
    }

    private string Describe((string Stream, string Consumer) key) => $"{infos?.GetValueOrDefault(key)} gets " + string.Join(", ", lines
        .Select(line => line.Split($"/{key.Stream} consumer {key.Consumer} gets ")).Where(static parts => parts.Length > 1).Select(static parts => parts[1]));

    /// <summary>
    /// In Bayou a job goes to the consumer that has its subject now, and in nats-server also to the one that had it. So the jobs of the queue whose filters
    /// change count without their consumers, and only if one has their subject.
    /// </summary>
    private static IEnumerable<Debt> ReadDebts(List<string> lines)
    {
        var filters = string.Concat(lines.Where(static line => line.Split(' ') is [_, "consumer", _, "settings", ..]));
        foreach (var words in lines.Select(static line => line.Split(' ')).Where(static words => words is [_, "consumer", _, "gets", ..]))
        {
            var debt = new Debt(NameOf(words[0]), words[2], long.Parse(words[^4], CultureInfo.InvariantCulture));
            if (IsOfFormerChoice(lines, words))
            {
                continue;
            }

            if (debt.Stream != RandomReaders.Queue || filters.Contains($"\"{words[^1]}\"", StringComparison.Ordinal))
            {
                yield return debt.Stream == RandomReaders.Queue ? debt with { Consumer = "" } : debt;
            }
        }
    }

    /// <summary>Until it restarts, nats-server still makes first deliveries of the last values that a consumer has chosen by a former filter.</summary>
    private static bool IsOfFormerChoice(List<string> lines, string[] delivery) => delivery[^3] == "1"
        && lines.Find(line => line.StartsWith($"{delivery[0]} consumer {delivery[2]} settings ", StringComparison.Ordinal)) is { } settings
        && settings.Contains("\"last_per_subject\" filter_subject", StringComparison.Ordinal)
        && !settings.Contains($"\"{delivery[^1]}\"", StringComparison.Ordinal);

    private static string NameOf(string stream) => stream.Split('/')[1];
}

/// <summary>A message that a consumer has yet to deliver, for the first time or again.</summary>
internal readonly record struct Debt(string Stream, string Consumer, long Sequence);
