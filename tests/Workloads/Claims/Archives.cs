using System.Text;
using System.Text.Json.Nodes;
using Bayou.Workloads.Clients.JetStream;
using Bayou.Workloads.Sites;

namespace Bayou.Workloads.Claims;

/// <summary>
/// A stream in each account that stores what the account imports. It uses its imports without any login, at servers that have no client of its account. So the
/// streams are read only at the end: their keepers would bring a server up to date.
/// </summary>
internal sealed class Archives(Workload workload, Site site)
{
    private const string Stream = "IMPORTED";

    private readonly List<Archive> _all = [];

    public IEnumerable<Company> Companies => _all.Select(static archive => archive.Keeper.Company);

    public async Task CreateAsync(SignedUser keeper)
    {
        var client = Connect(keeper);
        await client.CreateStreamAsync(new JsonObject { ["name"] = Stream, ["subjects"] = new JsonArray("from.*") });
        await client.Nats.CloseAsync();
        _all.Add(new Archive(keeper, Due: [], Allowed: []));
    }

    /// <summary>Notes where messages belong. Without a model that has held all the time, they may be anywhere.</summary>
    public void Expect(IEnumerable<Probe> probes, RightsModel? model)
    {
        foreach (var (probe, archive) in probes.SelectMany(probe => _all.Select(archive => (probe, archive))))
        {
            var company = archive.Keeper.Company;
            if (model is null || probe.Places.Exists(place => place.Company == company && place.Subject.StartsWith("from.", StringComparison.Ordinal)))
            {
                // Nothing is promised to an account that has expired.
                (model?.IsValid(company) == true ? archive.Due : archive.Allowed).Add(probe.Text);
            }
        }
    }

    /// <summary>Reads all streams. Their accounts must let their keepers in.</summary>
    public async Task CheckAsync()
    {
        foreach (var (keeper, due, allowed) in _all)
        {
            var stored = (await Connect(keeper).ReadAsync(Stream)).ConvertAll(static message => Encoding.ASCII.GetString(message.Payload));
            workload.Ledger.Count("claims: imported messages that streams have stored", stored.Count);
            Report("stores a message that its account may not import", stored.Except(due).Except(allowed));
            Report("misses a message that its account imports", due.Except(stored));

            void Report(string what, IEnumerable<string> texts)
            {
                if (texts.ToList() is [var first, ..] all)
                {
                    workload.Ledger.Report($"claims: a stream {what}", $"In {keeper.Company}: {first}, of {all.Count} in all");
                }
            }
        }
    }

    private JetStreamClient Connect(SignedUser keeper) => workload.ConnectJetStream(site, keeper.ToLogin(isForOneTry: false), "keeper");

    private sealed record Archive(SignedUser Keeper, List<string> Due, List<string> Allowed);
}
