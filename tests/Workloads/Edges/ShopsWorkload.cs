using System.Text.Json.Nodes;
using Bayou.Workloads.Ledgers;
using Bayou.Workloads.Sites;

namespace Bayou.Workloads.Edges;

/// <summary>Leaves that mirror the prices of a centre, which sources their sales. Streams have any retention, and sources and copies come and go.</summary>
public sealed class ShopsWorkload(World world) : Workload(world)
{
    private const string AllSales = "ALL_SALES";
    private const int VisitorCount = 6;

    private readonly List<Origin> _shops = [];
    private readonly List<Origin> _sourced = [];
    private readonly List<RelayedStream> _copies = [];
    private Origin _prices = null!;

    /// <summary>A stream of a shop whose copies at the centre all end during the storm.</summary>
    private Origin _visited = null!;
    private RelayedStream _centre = null!;
    private bool _isFiltered;
    private bool _isInDoubt;

    public override bool Fits => World.Leaves.Count > 0;

    public override double Share => 0.45;

    private static IEnumerable<string> Visitors => Enumerable.Range(1, VisitorCount).Select(static number => $"VISITOR_{number}");

    private List<Origin> Origins => [.. _shops, _prices];

    public override async Task SetUpAsync()
    {
        var (account, centre, areAlike) = (Random.Pick(World.Accounts), Random.Pick(World.Regions), Random.Chance(0.75));
        _isFiltered = Random.Chance(0.3);
        _centre = Open("source over a leaf", centre, account, AllSales);
        _shops.AddRange(World.Leaves.Select(leaf => new Origin(
            this, leaf, account, areAlike ? "SALES" : $"SALES_{leaf}", $"sales.{leaf}", Random.Pick("limits", "interest", "workqueue", "workqueue"))));
        _shops.ForEach(shop => shop.Copies.Add(_centre));
        _prices = new Origin(this, centre, account, "PRICES", "prices", Random.Pick("limits", "interest", _shops.Count == 1 ? "workqueue" : "limits"));
        _prices.Copies.AddRange(World.Leaves.Select(leaf => Open("mirror over a leaf", leaf, account, _prices.Name)));
        _sourced.AddRange(_shops.Where((_, place) => place == 0 || Random.Chance(0.3)));
        Tell($"has {string.Join(", ", Origins)} in {account}, and sources {string.Join(", ", _sourced)}");
        await Task.WhenAll(Origins.Select(static origin => origin.CreateAsync()));
        await Task.WhenAll(_prices.Copies.Select(mirror => mirror.Owner.CreateStreamAsync(Describe(mirror, "mirror", _prices.Describe(_isFiltered)))));
        await _centre.Owner.CreateStreamAsync(DescribeCentre());
        await Task.WhenAll(_sourced.Append(_prices).Select(static origin => origin.AwaitReadersAsync()));
        _visited = new Origin(this, Random.Pick(World.Leaves), account, "VISITED", "visited", "interest");
        await _visited.CreateAsync();
        await Task.WhenAll(Visitors.Select(name => _centre.Owner.CreateStreamAsync(DescribeVisitor(name, [_visited.Describe(_isFiltered)]))));
    }

    public override Task RunAsync() => Task.WhenAll(
        [EditAsync(), EndVisitsAsync(), .. Origins.Select(static origin => origin.RunAsync()), .. _copies.Select(static copy => copy.WatchAsync())]);

    public override async Task SettleAsync()
    {
        // An update that got no answer may still be on its way, and must not come after the last.
        await World.WaitAsync(_isInDoubt ? 20 : 0);
        if (_isInDoubt || _sourced.Count < _shops.Count)
        {
            Tell("sources all shops");
            _sourced.AddRange([.. _shops.Except(_sourced)]);
            await _centre.Owner.RequireAsync($"STREAM.UPDATE.{AllSales}", DescribeCentre());
        }

        await Task.WhenAll(Origins.Select(static origin => origin.RequireWriteAsync()));
        await Task.WhenAll([.. _copies.Select(static copy => copy.AwaitOwedAsync()), .. Origins.Select(static origin => origin.SettleAsync())]);
        foreach (var copy in _copies)
        {
            await copy.ReadOnAsync();
            copy.Judge();
        }

        foreach (var name in Visitors)
        {
            if ((await _centre.Owner.InsistAsync($"STREAM.INFO.{name}"))["config"]?["sources"] is not null)
            {
                await _centre.Owner.InsistAsync($"STREAM.DELETE.{name}");
            }
        }

        await _visited.AwaitNoReadersAsync();
    }

    public override Task CheckRestoredAsync(RestoredBackup backup) =>
        Task.WhenAll([.. _copies.Select(copy => copy.CheckRestoredAsync(backup)), .. Origins.Select(origin => origin.CheckRestoredAsync(backup))]);

    private static JsonObject Describe(RelayedStream copy, string key, JsonNode origins) =>
        new() { ["name"] = copy.Name, [key] = origins, ["num_replicas"] = copy.Site.Replicas, ["placement"] = copy.Site.Placement };

    private JsonObject DescribeCentre() => Describe(_centre, "sources", new JsonArray([.. _sourced.Select(shop => shop.Describe(_isFiltered))]));

    private JsonObject DescribeVisitor(string name, JsonArray sources)
    {
        var config = Describe(_centre, "sources", sources);
        config["name"] = name;
        return config;
    }

    private RelayedStream Open(string kind, Site site, Account account, string name)
    {
        _copies.Add(new RelayedStream(this, site, account, name, Ledger.Open(kind, $"{name} of {site}", account, Promise.OnceInOrder)));
        return _copies[^1];
    }

    private async Task EndVisitsAsync()
    {
        foreach (var name in Visitors)
        {
            var isDeleted = Random.Chance(0.7);
            if (await PauseAsync(6) && Step(isDeleted ? $"deletes {name}" : $"removes the only source of {name}"))
            {
                await _centre.Owner.CallAsync($"STREAM.{(isDeleted ? "DELETE" : "UPDATE")}.{name}", isDeleted ? null : DescribeVisitor(name, []));
                Ledger.Count("shops: copies that end");
            }
        }
    }

    private async Task EditAsync()
    {
        var isRestless = Random.Chance(0.5);
        while ((isRestless || _sourced.Count < _shops.Count) && await PauseAsync(8))
        {
            var shop = Random.Pick(isRestless ? _shops : [.. _shops.Except(_sourced)]);
            if (!Step($"{(_sourced.Contains(shop) ? "removes" : "adds")} the source {shop}"))
            {
                continue;
            }

            if (!_sourced.Remove(shop))
            {
                _sourced.Add(shop);
            }
            else if (shop.NeedsInterest)
            {
                shop.IsRead = false;
                shop.Messages.ToList().ForEach(message => _centre.Destination.Excuse(message, "its stream of interest loses its consumer"));
            }

            _isInDoubt |= !(await _centre.Owner.CallAsync($"STREAM.UPDATE.{AllSales}", DescribeCentre())).IsSuccess;
            Ledger.Count("shops: changes of sources");
        }
    }
}
