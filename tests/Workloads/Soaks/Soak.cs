using System.Globalization;
using System.Text;
using Bayou.Workloads.Clients.Http;
using Bayou.Workloads.Sites;
using Bayou.Workloads.Stages;

namespace Bayou.Workloads.Soaks;

/// <summary>
/// The storm of a world that looks for leaks. It has a lull after its first twelfth and one at its end, in which the servers are measured. Traffic goes on in
/// both, so that they are alike, and only faults and procedures wait.
/// </summary>
public sealed class Soak
{
    /// <summary>They span more than the minute after which a busy server collects all its garbage.</summary>
    private const int Readings = 14;
    private const double SecondsBetweenReadings = 5;

    /// <summary>Peers and clients are back within this time after a fault.</summary>
    private static readonly TimeSpan Recovery = TimeSpan.FromSeconds(15);

    /// <summary>Enough for the longest outage, and for a procedure that has waited for its end.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(6);

    private readonly World _world;

    internal Soak(World world) => _world = world;

    /// <summary>Lines with the figures of both lulls; none on a stage without footprints.</summary>
    public List<string> Table { get; } = [];

    internal bool IsLull { get; private set; }

    /// <summary>The bytes that the last collection has left in all generations, without their holes; null if the page does not say.</summary>
    public static long? ReadHeap(string metrics)
    {
        var (sizes, holes) = (Values("dotnet_gc_last_collection_heap_size"), Values("dotnet_gc_last_collection_heap_fragmentation_size"));
        return sizes.Count == 0 ? null : (long)(sizes.Sum() - holes.Sum());

        List<double> Values(string name) =>
        [
            .. metrics.Split('\n').Where(line => line.StartsWith(name, StringComparison.Ordinal))
                .Select(static line => double.Parse(line[line.LastIndexOf('}')..].Split(' ')[1], CultureInfo.InvariantCulture)),
        ];
    }

    internal async Task StormAsync()
    {
        var end = _world.Now + _world.Storm;
        await _world.WaitAsync(_world.Storm.TotalSeconds / 12);
        var before = await LullAsync("first");
        await _world.WaitAsync(Math.Max(0, (end - _world.Now).TotalSeconds));
        foreach (var (server, last) in await LullAsync("last"))
        {
            if (before.TryGetValue(server, out var first))
            {
                Table.AddRange(Table.Count == 0 ? [Growth.Heading] : []);
                Table.Add(Growth.Row(server, "first", first));
                Table.Add($"{Growth.Row(server, "last", last)}  {Growth.Judge(_world.Ledger, server, first, last)}");
            }
        }
    }

    private bool IsRestless(Site site) =>
        site.IsInMaintenance || site.Troubles.AreBetween(_world.Now - Recovery, _world.Now) || site.LineTroubles.AreBetween(_world.Now - Recovery, _world.Now);

    private async Task<Dictionary<Server, Footprint>> LullAsync(string name)
    {
        _world.Story.Tell("soak", $"waits for the {name} lull");
        IsLull = true;
        for (var since = _world.Now; _world.Sites.Find(IsRestless) is { } site; await _world.WaitAsync(1))
        {
            if (_world.Now - since > Patience)
            {
                _world.Ledger.Report("soak: a fault or a procedure never ends", $"{site} is not calm {Patience.TotalSeconds} s into the {name} lull.");
                break;
            }
        }

        _world.Story.Tell("soak", $"measures in the {name} lull");
        var servers = _world.Sites.SelectMany(static site => site.Processes).ToList();
        var footprints = await Task.WhenAll(servers.Select(MeasureAsync));
        _world.Story.Tell("soak", $"ends the {name} lull");
        IsLull = false;
        var measured = servers.Zip(footprints).Where(static pair => pair.Second is not null)
            .ToDictionary(static pair => pair.First, static pair => pair.Second!);

        // A run that is broken off has no table.
        foreach (var line in measured.Select(pair => Growth.Row(pair.Key, name, pair.Value)).Prepend(Growth.Heading).Where(_ => measured.Count > 0))
        {
            _world.Story.Tell("soak", line);
        }

        return measured;
    }

    private async Task<Footprint?> MeasureAsync(Server server)
    {
        var readings = new List<Footprint>();
        for (var count = 0; count < Readings; count++)
        {
            await _world.WaitAsync(SecondsBetweenReadings);
            if (server.Machine.ReadFootprint() is { } footprint
                && await HttpAnswer.GetAsync(_world, server, "/metrics") is { Status: HttpAnswer.Ok } page
                && ReadHeap(Encoding.UTF8.GetString(page.Body)) is { } heap)
            {
                readings.Add(footprint with { HeapBytes = heap });
            }
        }

        // A server that was not measured must not pass for one without a leak.
        if (readings.Count < Readings / 2 && !_world.Stage.IsSimulated)
        {
            _world.Ledger.Report("soak: a server cannot be measured", $"{server} gives {readings.Count} of {Readings} readings.");
        }

        return readings.Count == 0 ? null : Growth.Summarize(readings);
    }
}
