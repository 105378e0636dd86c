using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Records;

namespace Bayou.Gateway.JetStream.Backups;

/// <summary>
/// Settings for streams of backups that do not have them. Buckets and object stores have subjects that follow from their names; what else clients have set is
/// unknown, so nothing is limited.
/// </summary>
public static class GuessedSettings
{
    /// <summary>Prefixes that JetStream's clients give the streams of buckets and object stores.</summary>
    private const string Bucket = "KV_";

    private const string ObjectStore = "OBJ_";

    /// <summary>As many values of a key as a bucket can keep.</summary>
    private const int LongestHistory = 64;

    /// <param name="stream">The name with its account.</param>
    /// <param name="replicas">How many it is to have.</param>
    /// <param name="created">When it may have been created.</param>
    public static StreamSettings Of(string stream, int replicas, DateTimeOffset created)
    {
        var name = ChannelKey.Parse(stream).Name;
        var config = new StreamConfig { Name = name, Replicas = replicas, AllowDirect = true };
        if (name.StartsWith(Bucket, StringComparison.Ordinal))
        {
            config = config with
            {
                Subjects = [$"$KV.{name[Bucket.Length..]}.>"],
                MaxMessagesPerSubject = LongestHistory,
                Discard = DiscardPolicy.New,
                DenyDelete = true,
                AllowRollup = true,
            };
        }
        else if (name.StartsWith(ObjectStore, StringComparison.Ordinal))
        {
            var store = name[ObjectStore.Length..];
            config = config with { Subjects = [$"$O.{store}.C.>", $"$O.{store}.M.>"], Discard = DiscardPolicy.New, AllowRollup = true };
        }

        return SettingsCodec.ToSettings(StreamRules.WithDefaults(config, new JetStreamLimits()), channel: string.Empty, UnixTime.ToNanoseconds(created)) with
        {
            Name = stream,
        };
    }
}
