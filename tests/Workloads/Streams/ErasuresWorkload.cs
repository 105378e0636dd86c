using System.Text.Json.Nodes;
using Bayou.Workloads.Backups;
using Bayou.Workloads.Clients.JetStream;
using Bayou.Workloads.Faults;
using Bayou.Workloads.Ledgers;
using Bayou.Workloads.Sites;

namespace Bayou.Workloads.Streams;

/// <summary>
/// A client that erases some of its messages from a stream in a database, in any order. Whatever fails, no row may have those in the end, and the stream must
/// have the others.
/// </summary>
public sealed class ErasuresWorkload(World world) : Workload(world)
{
    private const string Stream = "SECRETS";

    /// <summary>No other bytes of a row are the same as so long a payload by chance.</summary>
    private const int ShortestPayload = 32;

    private readonly List<Message> _erased = [];
    private Server? _server;
    private DrawnStream _stream = null!;
    private Destination _stored = null!;

    public override bool Fits => DatabaseWorkload.FitsInto(World);

    public override double Share => 0.5;

    public override async Task SetUpAsync()
    {
        if (World.Workloads.OfType<DatabaseWorkload>().SingleOrDefault() is { } database)
        {
            _server = Random.Pick(database.Servers);
            _stream = new DrawnStream(this, Stream, site: _server.Site);
            _stored = Ledger.Open("stream with erasures", Stream, _stream.Account, Promise.OnceInOrder);
            await _stream.CreateAsync();
        }
    }

    public override async Task RunAsync()
    {
        while (_server is not null && await PauseAsync(2))
        {
            var random = new Random(Random.Next());
            var stored = new List<(Message Message, long Sequence)>();
            for (var count = random.Next(1, 16); count > 0 && World.IsStorming; count--)
            {
                var message = Ledger.Issue(_stream.Owner.Name, _stream.Account, $"{_stream.Root}.one", random.Next(ShortestPayload, 300));
                _stored.Expect(message);
                if (new ApiAnswer(await _stream.Owner.Nats.RequestAsync(message.Subject, message.Payload)) is { IsSuccess: true } answer)
                {
                    message.Acknowledge($"{answer}");
                    stored.Add((message, (long)answer["seq"]!));
                }
            }

            var chosen = stored.Where(_ => random.Chance(0.7)).ToArray();
            random.Shuffle(chosen);
            if (chosen.Length > 0 && Step($"erases {string.Join(", ", chosen.Select(static one => one.Sequence))}"))
            {
                foreach (var (message, sequence) in chosen.TakeWhile(_ => World.IsStorming))
                {
                    await EraseAsync(message, sequence);
                }
            }
        }
    }

    public override async Task SettleAsync()
    {
        if (_server is null)
        {
            return;
        }

        (await _stream.AuditAsync(_stream.Owner)).ForEach(one => _stored.Receive(one.Payload, $"stored at sequence {one.Sequence}"));

        // The pins of a backup that was killed last for two minutes, which is longer than one wait.
        var mayBePinned = World.Workloads.Any(static other => other is BackupsWorkload or RestoresWorkload);
        if (!await AreAllGoneAsync() && !(mayBePinned && await AreAllGoneAsync()))
        {
            _stored.Report("leaves an erased message in the database", _erased.First(IsInDatabase));
        }
    }

    private Task<bool> AreAllGoneAsync() => World.EventuallyAsync(() => Task.FromResult(!_erased.Exists(IsInDatabase)));

    private bool IsInDatabase(Message message) => _server!.Machine.Database.Holds(message.Payload);

    private async Task EraseAsync(Message message, long sequence)
    {
        _stored.Excuse(message, "an erasure");
        if ((await _stream.Owner.CallAsync($"STREAM.MSG.DELETE.{Stream}", new JsonObject { ["seq"] = sequence })).IsSuccess)
        {
            message.Note(_stream.Owner.Name, "has erased it");
            Ledger.Count("erasures: done");
            _erased.Add(message);
        }
    }
}
