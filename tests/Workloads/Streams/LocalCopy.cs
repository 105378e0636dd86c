using System.Diagnostics.CodeAnalysis;
using System.Text.Json.Nodes;
using Bayou.Workloads.Clients.JetStream;
using Bayou.Workloads.Clients.Nats;

namespace Bayou.Workloads.Streams;

/// <summary>A mirror of a stream that removes nothing, or a stream that has it as its source, at the same site. It has a drawn filter and start.</summary>
internal sealed class LocalCopy(Workload workload, DrawnStream origin, string name)
{
    private readonly bool _isMirror = workload.Random.Chance(0.5);
    private readonly bool _isTransformed = workload.Random.Chance(0.4);
    private readonly string _filter =
        workload.Random.Chance(0.5) ? $"{origin.Root}.>" : origin.Config["subject_transform"] is null ? $"{origin.Root}.a" : $"{origin.Root}.a.*";

    private Func<StoredMessage, bool> _isFromStart = static _ => true;
    private TimeSpan? _createdAt;

    private string Kind => _isMirror ? "mirror" : "source";

    /// <summary>Asks for a source whose transform is none, which must be refused.</summary>
    public static async Task TryWrongTransformAsync(Workload workload, DrawnStream origin)
    {
        var (flaw, token) = workload.Random.Pick(
            ("an unknown function", "{{unknown(1)}}"),
            ("a wildcard that it has not", workload.Random.Pick("$0", "$2")),
            ("line ends", "{{split(1,a\r\nb)}}"),
            ("line ends", "{{wildcard(1\r\n)}}"));
        var transform = new JsonObject { ["src"] = $"{origin.Root}.*", ["dest"] = $"wrong.{token}" };
        var config = new JsonObject
        {
            ["name"] = $"{origin.Name}_WRONG",
            ["placement"] = origin.Site.Placement,
            ["sources"] = new JsonArray(new JsonObject { ["name"] = origin.Name, ["subject_transforms"] = new JsonArray(transform) }),
        };
        if (workload.Step($"asks for a source whose transform has {flaw}")
            && (await origin.Owner.CallAsync($"STREAM.CREATE.{config["name"]}", config)).IsSuccess)
        {
            workload.Ledger.Report($"source: takes a transform with {flaw}", config.ToJsonString());
            await origin.Owner.InsistAsync($"STREAM.DELETE.{config["name"]}");
        }
    }

    /// <summary>Creates it, perhaps to begin with the message of a sequence or with its time.</summary>
    [SuppressMessage("ApiDesign", "RS0030", Justification = "A start by time compares the times of day that messages have.")]
    public async Task CreateAsync(long sequence)
    {
        var (source, start) = (new JsonObject { ["name"] = origin.Name }, workload.Random.Next(4));
        source[_isTransformed ? "subject_transforms" : "filter_subject"] =
            _isTransformed ? new JsonArray(new JsonObject { ["src"] = _filter, ["dest"] = "copied." + _filter.Replace("*", "$1", StringComparison.Ordinal) })
            : _filter[^1] == '>' ? null
            : _filter;
        if (start == 0)
        {
            (source["opt_start_seq"], _isFromStart) = (sequence, one => one.Sequence >= sequence);
        }
        else if (start == 1 && (await origin.Owner.CallAsync($"STREAM.MSG.GET.{origin.Name}", new JsonObject { ["seq"] = sequence }))["message"] is { } found)
        {
            var time = StoredMessage.Of(found).Time;
            (source["opt_start_time"], _isFromStart) = (time, one => one.Time >= time);
        }

        var copy = new DrawnStream(workload, name, origin);
        copy.Config.Remove("subjects");
        copy.Config.Remove("duplicate_window");
        copy.Config[_isMirror ? "mirror" : "sources"] = _isMirror ? source : new JsonArray(source);
        if (workload.Step($"adds the {Kind} {name}"))
        {
            await copy.CreateAsync();
            _createdAt = workload.World.Now;
        }
    }

    /// <summary>Waits until it has what its origin has. In a backup it may have more, since the two were read at different moments.</summary>
    public async Task CheckAsync(List<StoredMessage> originals, JetStreamClient client, RestoredBackup? backup)
    {
        if (_createdAt is null || _createdAt > backup?.BegunAt)
        {
            return;
        }

        var owed = originals.FindAll(one => SubjectFilter.Covers(_filter, one.Subject) && _isFromStart(one));
        await workload.World.EventuallyAsync(async () => (long)(await client.RequireAsync($"STREAM.INFO.{name}"))["state"]!["messages"]! >= owed.Count);
        var (copies, kind) = (await client.ReadAsync(name), backup is null ? $"local {Kind}" : $"restored local {Kind}");
        workload.Ledger.Count($"arrivals: {kind}", copies.Count);
        if (copies.Count < owed.Count || (copies.Count > owed.Count && backup is null))
        {
            workload.Ledger.Report(
                $"{kind}: has {(copies.Count < owed.Count ? "fewer" : "more")} messages than its origin", $"{name}: {copies.Count} of {owed.Count}");
        }

        foreach (var (original, copy) in owed.Zip(copies))
        {
            var anomaly = !original.Payload.AsSpan().SequenceEqual(copy.Payload) ? "has other messages than its origin"
                : _isMirror && copy.Sequence != original.Sequence ? "has other sequences than its origin"
                : copy.Subject != (_isTransformed ? "copied." : "") + original.Subject ? "has a wrong subject"
                : copy.Headers[Publications.Sender] != original.Headers[Publications.Sender] ? "names another sender than its origin"
                : backup is null && copy.Headers["Nats-Batch-Id"] is not null ? "keeps the headers of an atomic batch"
                : null;
            if (anomaly is not null)
            {
                workload.Ledger.Report(
                    $"{kind}: {anomaly}", $"{name} has {copy.Sequence} on {copy.Subject} with {copy.Headers}", workload.Ledger.Find(original.Payload));
            }
        }
    }
}
