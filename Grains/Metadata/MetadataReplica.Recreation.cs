using System.Globalization;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Grains.Metadata.Log;
using Bayou.Records;
using Bayou.Replication;
using Google.Protobuf;

namespace Bayou.Grains.Metadata;

/// <summary>
/// Replaces a channel by an empty one with the same settings. That takes a deletion and a creation, which every version knows, since no format level can be
/// raised while a server is lost. A row holds the settings from before the one until after the other, and the leader finishes what a crash has interrupted.
/// </summary>
public sealed partial class MetadataReplica
{
    private Task _resuming = Task.CompletedTask;

    /// <exception cref="ReplicaUnavailableException">The channel may be replaced later, or not at all.</exception>
    internal async Task RecreateAsync(string name, ChannelPlacement lost) => await FinishRecreationAsync(await BeginRecreationAsync(name, lost));

    /// <summary>Writes the row, unless another silo has done so, and returns its key.</summary>
    internal async Task<string> BeginRecreationAsync(string name, ChannelPlacement lost)
    {
        var now = UnixTime.ToNanoseconds(_services.Time.GetUtcNow());
        var creation = new CreateChannel
        {
            Name = name,
            Replicas = lost.Wanted,
            Stream = lost.Stream is { } stream ? StreamCodec.ToRecord(stream with { Created = now }) : null,
            Absent = { Avoided(lost.Wanted, lost.Stream?.Tags) },
        };
        var key = MetadataStateMachine.RecreationPrefix + lost.Group.Value.ToString(CultureInfo.InvariantCulture);
        await PutRowAsync(key, expectedVersion: 0, creation.ToByteArray());
        return key;
    }

    /// <summary>Each step can be repeated, so several silos may do this at once.</summary>
    private async Task FinishRecreationAsync(string key)
    {
        if (await ReadRowAsync(key) is not { } row)
        {
            return;
        }

        var lost = new GroupId(ulong.Parse(key.AsSpan(MetadataStateMachine.RecreationPrefix.Length), CultureInfo.InvariantCulture));
        var create = new MetadataCommand { CreateChannel = CreateChannel.Parser.ParseFrom(row.Value.Span) };

        // Sent together, so that the name is hardly ever seen free. After a change of leader the two may have arrived in the other order.
        MetadataResult[] results;
        do
        {
            results = await Task.WhenAll(DeleteChannelAsync(lost), ProposeAsync(create));
        }
        while (results[1].Group == lost);
        if (results[1].StreamOutcome == StreamOutcome.NoZones)
        {
            await ProposeAsync(await QueryAsync(machine => SpreadWithoutZones(machine, create.CreateChannel)), namesZones: false);
        }

        await RemoveRowAsync(key, row.Version);
    }

    /// <summary>A creation that names zones is refused if they are too few. This one names none, and avoids all but the silos furthest apart.</summary>
    private MetadataCommand SpreadWithoutZones(MetadataStateMachine machine, CreateChannel creation)
    {
        var preferred = machine.Silos.Active.Where(silo => machine.Silos.Suits(silo, creation.Stream.Tags) && !machine.IsExcluded(silo))
            .OrderBy(silo => creation.Absent.Contains(silo.Value));
        var spread = creation.Clone();
        spread.Absent.Clear();
        spread.Absent.Add(machine.Silos.Active.Except(machine.ZonesBy(_services.Options.ZoneTag).Spread(preferred, creation.Replicas))
            .Select(static silo => silo.Value));
        return new MetadataCommand { CreateChannel = spread };
    }

    /// <summary>On the leader's worker.</summary>
    private void ResumeRecreations()
    {
        if (_machine.Recreations.Count > 0 && _resuming.IsCompleted)
        {
            _resuming = ResumeAsync([.. _machine.Recreations]);
        }
    }

    private async Task ResumeAsync(string[] keys)
    {
        try
        {
            await Task.WhenAll(keys.Select(FinishRecreationAsync));
        }
        catch (ReplicaUnavailableException)
        {
            // The rows are still there for the next leader.
        }
    }
}
