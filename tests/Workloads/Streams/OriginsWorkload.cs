using System.Text.Json.Nodes;
using Bayou.Workloads.Backups;
using Bayou.Workloads.Clients.JetStream;
using Bayou.Workloads.Edges;
using Bayou.Workloads.Ledgers;

namespace Bayou.Workloads.Streams;

/// <summary>
/// A stream that is deleted and made again, or restored from an older backup, while a mirror or source at its site copies it. Its sequences are then used a
/// second time, and the copy must miss none of the new messages.
/// </summary>
public sealed class OriginsWorkload(World world) : Workload(world)
{
    private const string Origin = "DRAFTS";
    private const string Copy = "ALL_DRAFTS";
    private const int Rounds = 4;

    private StreamPast _past = null!;
    private StreamKeeper _keeper = null!;
    private RelayedStream _copy = null!;
    private JsonObject _config = null!;

    public override double Share => 0.1;

    private JetStreamClient Owner => _copy.Owner;

    public override async Task SetUpAsync()
    {
        var (site, account, isMirror) = (Random.Pick(World.Sites), Random.Pick(World.Accounts), Random.Chance(0.5));

        // A publish that was tried again may be stored both before and after a replacement.
        _copy = new RelayedStream(this, site, account, Copy, Ledger.Open("copy of a replaced origin", Copy, account, Promise.AtLeastOnce));
        _past = new StreamPast(World, Origin);
        _keeper = new StreamKeeper(this, site, Owner, _past);
        _config = Describe(Origin, "subjects", new JsonArray("drafts"));
        var origin = new JsonObject { ["name"] = Origin };
        Tell($"has a {(isMirror ? "mirror" : "source")} of {Origin} at {site} in {account}");
        await Owner.CreateStreamAsync(_config);
        await Owner.CreateStreamAsync(isMirror ? Describe(Copy, "mirror", origin) : Describe(Copy, "sources", new JsonArray(origin)));

        JsonObject Describe(string name, string key, JsonNode value) =>
            new() { ["name"] = name, [key] = value, ["num_replicas"] = site.Replicas, ["placement"] = site.Placement };
    }

    public override async Task RunAsync()
    {
        // A deletion in doubt may hit any later stream, so the rounds end with it.
        for (var round = 1; round <= Rounds && _past.FindDoubtful() is [] && await PauseAsync(2); round++)
        {
            var random = new Random(Random.Next());
            await PublishAsync(random.Next(8));
            var backup = random.Chance(0.5) && Step($"backs {Origin} up") ? await _keeper.BackUpAsync(random.Pick(Enum.GetValues<BackupWay>()), random) : null;
            await PublishAsync(random.Next(1, 8));

            // What the copy lacks at the deletion is gone for good.
            if (!await _copy.AwaitOwedAsync() || !Step(backup is null ? $"deletes {Origin} and makes it again" : $"deletes {Origin} and restores {backup}"))
            {
                continue;
            }

            if (backup is null)
            {
                await _keeper.DeleteAsync();
                await Owner.CreateStreamAsync(_config);
            }
            else
            {
                await _keeper.ReplaceAsync(backup, random);
            }

            Ledger.Count(backup is null ? "origins: made again" : "origins: restored");
        }
    }

    public override async Task SettleAsync()
    {
        await _keeper.EndDoubtsAsync();
        if ((await Owner.InsistAsync($"STREAM.INFO.{Origin}")).Error == ApiAnswer.StreamNotFound)
        {
            await Owner.CreateStreamAsync(_config);
        }

        await this.RequireWriteAsync("replaced origin", PublishOneAsync);
        await _copy.AwaitOwedAsync();
        _copy.Judge();
    }

    private Task<Message[]> PublishAsync(int count) => Task.WhenAll(Enumerable.Range(0, count).Select(_ => PublishOneAsync()));

    private async Task<Message> PublishOneAsync()
    {
        var message = Ledger.Issue(Owner.Name, Owner.Nats.Login.Account, "drafts");
        _copy.Destination.Allow(message);
        await Owner.PublishAsync(message, headers: null, [ApiAnswer.StreamNotFound]);
        if (_past.Owes(message, World.Now, World.Now))
        {
            _copy.Destination.Expect(message);
        }

        return message;
    }
}
