using Bayou.Gateway.JetStream.Protocol;
using Bayou.Gateway.JetStream.Rules;
using Bayou.Gateway.Settings;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Records;

namespace Bayou.Gateway.JetStream.Snapshots;

/// <summary>
/// Guesses the settings of a stream whose backup lacks them. The subjects of buckets and object stores follow from their names; other settings are unknown, so
/// no limits are set.
/// </summary>
public static class GuessedSettings
{
    /// <summary>Prefixes that JetStream's clients give the streams of buckets and object stores.</summary>
    private const string Bucket = "KV_";

    private const string ObjectStore = "OBJ_";

    /// <summary>The most values that a bucket can keep for one key.</summary>
    private const int LongestHistory = 64;

    /// <param name="stream">The stream's name, with its account.</param>
    /// <param name="replicas">The number of replicas.</param>
    /// <param name="created">The assumed creation time.</param>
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
