using System.Text;
using Bayou.Import;
using Bayou.Import.JetStream;
using Bayou.Import.JetStreamCluster;
using Bayou.TestKit;
using Bayou.TestKit.Nats;
using Xunit;
using static System.FormattableString;

namespace Bayou.Unit.Import;

/// <summary>The stores that each version of nats-server has written, against what it has shown of them.</summary>
public sealed class RecordedStoreTests
{
    private static readonly string Folder = Path.Combine(RepositoryRoot.Path, "tests", "Process", "NatsStores");

    public static TheoryData<string> Stores => [.. Directory.GetFiles(Folder, "*.tar.xz").Select(static path => Path.GetFileName(path)).Order()];

    [Theory]
    [MemberData(nameof(Stores))]
    public async Task Store_HasTheMessagesAndThePendingDeliveriesThatItsVersionHasShown(string name)
    {
        using var files = new TemporaryDirectory();
        await Programs.RunAsync(["tar", "xf", Path.Combine(Folder, name), "-C", files.Path]);
        var damage = new List<Damage>();
        var servers = Directory.GetDirectories(files.Path).Order().Select(path => new NatsDirectory(LocalFiles.Find(path)!, [], damage.Add)).ToList();
        var streams = servers is [var alone] ? alone.ReadStreams()
            : new NatsCluster(servers, static (_, _, subject) => subject, damage.Add, static _ => { }).ReadStreams();

        var read = streams.SelectMany(stream => Describe(stream, damage.Add).Select(line => $"{stream.Account}/{stream.Name} {line}")).ToList();
        Assert.Empty(damage);
        ShownStreams.AssertSame([.. File.ReadLines(files.File("shown.txt")).Select(Shorten).OfType<string>()], read);
    }

    /// <summary>The part of a line that the files show without a server; null if there is none.</summary>
    private static string? Shorten(string line) => line.Split(' ') switch
    {
        [_, "message" or "ends" or "may", ..] or [_, "consumer", _, "deliveries", _] => line,
        [_, "consumer", _, "gets", "again", ..] words => string.Join(' ', words[..7]),
        _ => null,
    };

    private static List<string> Describe(NatsStream stream, Action<Damage> report)
    {
        var (lines, held) = (new List<string> { Invariant($"ends at {stream.Messages!.LastSequence}") }, new HashSet<ulong>());
        stream.Messages.Read(
            now: 0,
            (in record, isGone) =>
            {
                if (!isGone && held.Add(record.Sequence))
                {
                    var (subject, time) = (Encoding.ASCII.GetString(record.Subject), DateTimeOffset.UnixEpoch.AddTicks(record.Timestamp / 100));
                    lines.Add(ShownStreams.Describe((long)record.Sequence, subject, time, record.Headers, record.Payload));
                }
            },
            report);
        foreach (var (name, progress) in stream.Consumers.Select(static consumer => (consumer.Name, consumer.Progress ?? new())))
        {
            lines.Add(Invariant($"consumer {name} deliveries {progress.Deliveries}"));
            lines.AddRange(progress.Pending.Where(held.Contains)
                .Select(sequence => Invariant($"consumer {name} gets again {sequence} {progress.Redeliveries.GetValueOrDefault(sequence) + 2}")));
        }

        return lines;
    }
}
