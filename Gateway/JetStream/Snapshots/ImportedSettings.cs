using System.Globalization;
using System.Text;
using System.Text.Json.Nodes;
using Bayou.Gateway.JetStream.Protocol;
using Bayou.Gateway.JetStream.Rules;
using Bayou.Gateway.Settings;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Import.JetStream;
using Bayou.Records;

namespace Bayou.Gateway.JetStream.Snapshots;

/// <summary>
/// Turns the settings in nats-server's files into those of a stream or a consumer. They pass the rules that a client's request passes, but not the limits of
/// the server or the account: what exists already stays, as after a restart.
/// </summary>
public static class ImportedSettings
{
    /// <summary>Marks the stream of nats-server's MQTT sessions as taken over, which tells it from one that a running nats-server keeps here.</summary>
    internal const string FormerSessions = "Taken over from nats-server. Deleted when its sessions have moved.";

    /// <param name="stream">The stream as nats-server had it.</param>
    /// <param name="note">Takes each setting that will behave differently.</param>
    /// <exception cref="InvalidDataException">The stream cannot be served as it is.</exception>
    public static StreamSettings Of(NatsStream stream, Action<string> note)
    {
        var given = AdaptToMqtt(stream.Name, Read<StreamConfig>(stream.Description, "template_owner"));

        // An existing stream may have settings that a new one must not: updates allow more, and earlier versions accepted more subjects and transforms.
        var settled = given with { Sealed = false, MirrorDirect = given is { MirrorDirect: true, Mirror: not null } };
        var former = settled with { Subjects = [.. settled.Subjects.Where(static subject => !StreamSubjectRules.CapturesApi(subject))] };
        var limits = new JetStreamLimits { MaxReplicas = int.MaxValue, ClusterName = given.Placement?.Cluster };
        var error = StreamRules.Create(stream.Name, settled, limits, out _, other => other == stream.Name ? former : null);
        var config = StreamRules.WithDefaults(given with { MirrorDirect = settled.MirrorDirect }, limits);
        if ((error?.Description ?? ChannelMetadataKeys.Check(config)) is { } reason)
        {
            throw new InvalidDataException(reason);
        }

        foreach (var difference in DifferencesOf(config))
        {
            note(difference);
        }

        var (key, channel) = (new ChannelKey(stream.Account, stream.Name), ChannelMetadataKeys.ChannelOf(config));
        var settings = SettingsCodec.ToSettings(
            config, channel.Length > 0 ? key.Beside(channel).ToString() : channel, Math.Max(0, UnixTime.ToNanoseconds(stream.Description.Created)));
        return OwnWindow.Write(settings with { Name = key.ToString(), Tags = null }, isOwn: true);
    }

    /// <summary>
    /// Converts a consumer. Null for a temporary one that its client recreates, and for that of a mirror or source of the same account and
    /// <paramref name="domain"/>, which needs none here.
    /// </summary>
    /// <exception cref="InvalidDataException">The consumer cannot be served as it is.</exception>
    public static ConsumerSettings? Of(NatsConsumer consumer, StreamSettings stream, string? domain = null)
    {
        var given = Read<ConsumerConfig>(consumer.Description);
        if (given.Direct || IsOfLocalCopy(given, ChannelKey.Parse(stream.Name).Account, domain))
        {
            return null;
        }

        var request = new ConsumerCreateRequest { Config = given.GivenName is null ? given with { Name = consumer.Name } : given };

        // Earlier versions let a consumer have fewer replicas than its work queue or stream of interest, and nats-server still starts with it.
        var owner = SettingsCodec.ConfigOf(stream);
        owner = given.Replicas > 0 && given.Replicas < owner.Replicas ? owner with { Replicas = given.Replicas } : owner;
        var error = ConsumerRules.Settle(request, owner, new Dictionary<string, ConsumerConfig>(StringComparer.Ordinal), new JetStreamLimits(), out var config);
        if (error is not null || request.Config.GivenName != consumer.Name)
        {
            throw new InvalidDataException(error?.Description ?? "its settings name another consumer");
        }

        var settings = SettingsCodec.ToSettings(config, consumer.Name, stream.Name, UnixTime.ToNanoseconds(consumer.Description.Created));
        return settings.IsVolatile ? null : settings with { TakesOver = string.Empty };
    }

    /// <summary>The stream of the same account and <paramref name="domain"/> that copies through a consumer, and its filters; null for others.</summary>
    /// <exception cref="InvalidDataException">The consumer's settings cannot be read.</exception>
    public static (string Stream, IReadOnlyList<string> Filters)? FindCopier(NatsConsumer consumer, string account, string? domain) =>
        Read<ConsumerConfig>(consumer.Description) is var config && FindLocalCopy(config, account, domain) is { } stream ? (stream, config.Filters) : null;

    /// <summary>Whether a stream of interest keeps messages for a mirror or source whose consumer is not taken over.</summary>
    /// <exception cref="InvalidDataException">The settings cannot be read.</exception>
    public static bool IsKeptForCopies(NatsStream stream, string? domain) =>
        Read<StreamConfig>(stream.Description, "template_owner").Retention == RetentionPolicy.Interest
        && stream.Consumers.Any(consumer => IsOfLocalCopy(Read<ConsumerConfig>(consumer.Description), stream.Account, domain));

    /// <summary>The id by which the servers of a cluster know the one with this name.</summary>
    public static string IdOf(string server) => SubjectNames.Hash(server);

    /// <summary>The identity by which sources tell a stream from earlier ones of its name, from 2.15 on; null if its creation time is not known.</summary>
    public static string? IdentityOf(NatsStream stream) => stream.Description.CreatedText is { Length: > 0 } created ? SubjectNames.Hash(created) : null;

    /// <summary>The mirror or source of the same account and <paramref name="domain"/> for which nats-server has made a consumer; null for others.</summary>
    internal static string? FindLocalCopy(ConsumerConfig config, string account, string? domain) => !IsOfLocalCopy(config, account, domain) ? null
        : config.Metadata!.GetValueOrDefault("_nats.src.stream") ?? config.Metadata!.GetValueOrDefault("_nats.mirror.stream");

    /// <summary>The stream of retained messages stays in use, so it gets the settings with which Bayou would have created it.</summary>
    internal static StreamConfig AdaptToMqtt(string name, StreamConfig config) => name switch
    {
        ServerStreams.MqttRetained => config with { AllowDirect = true, AllowTtl = true },
        "$MQTT_sess" => config with { Description = FormerSessions },
        _ => config,
    };

    private static bool IsOfLocalCopy(ConsumerConfig config, string account, string? domain) => config.Sourcing && Array.Exists<string>(
        ["_nats.mirror.", "_nats.src."],
        prefix => config.Metadata?.GetValueOrDefault(prefix + "acc") == account && config.Metadata!.GetValueOrDefault(prefix + "domain") == domain);

    private static IEnumerable<string> DifferencesOf(StreamConfig config)
    {
        if (config.Compression == Compression.S2)
        {
            yield return "compression applies to new messages only; those that are taken over are stored uncompressed";
        }

        if (config.Placement?.Tags is not null)
        {
            yield return "its replicas are placed without regard to its tags";
        }
    }

    /// <summary>Reads settings, and refuses those of a newer nats-server: without a field that it does not know, Bayou would serve something else.</summary>
    private static T Read<T>(Description description, string? obsolete = null)
        where T : class, new()
    {
        var fields = JsonObject.Create(description.Config)!;
        fields.Remove(obsolete ?? string.Empty);
        var json = Encoding.UTF8.GetBytes(fields.ToJsonString());
        return description.RequiredLevel > ServerIdentity.ApiLevel
            ? throw new InvalidDataException(string.Create(
                CultureInfo.InvariantCulture, $"it needs level {description.RequiredLevel} of the API, and Bayou has level {ServerIdentity.ApiLevel}"))
            : UnknownFields.Check(typeof(T), json) is { } unknown ? throw new InvalidDataException(unknown.Description)
            : ApiJson.TryRead<T>(json, out var config) ? config
            : throw new InvalidDataException("one of its settings has a value that is not known");
    }
}
