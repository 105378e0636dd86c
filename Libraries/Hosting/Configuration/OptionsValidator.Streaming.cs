using System.Buffers;
using Bayou.Grains.Channels;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Records;

namespace Bayou.Hosting.Configuration;

/// <summary>Channels, and where they are stored.</summary>
internal sealed partial class OptionsValidator
{
    private static readonly SearchValues<char> NotInSubjects = SearchValues.Create(" \t\r\n");

    private void ValidateStreaming(StreamingOptions streaming)
    {
        if (streaming.ClusterId.Length == 0)
        {
            Add("streaming.cluster_id", "cluster_id is empty");
        }
        else if (!IsLiteralSubject(streaming.ClusterId))
        {
            Add("streaming.cluster_id", $"cluster_id must be a name without spaces, '/' and wildcards, not \"{streaming.ClusterId}\"");
        }

        if (!IsLiteralSubject(streaming.DiscoverPrefix))
        {
            Add("streaming.discover_prefix", $"discover_prefix must be a subject without wildcards, not \"{streaming.DiscoverPrefix}\"");
        }

        if (streaming.Store == StoreKind.File && streaming.Directory.Length == 0)
        {
            Add("streaming.dir", "dir is empty: a store of type FILE needs a directory");
        }

        if (streaming.Encrypt && streaming.EncryptionKey.Length == 0)
        {
            Add("streaming.encrypt", $"encrypt needs a key: encryption_key, or {ServerConfiguration.KeyVariable} in the environment");
        }

        RequirePositive("streaming.hb_interval", streaming.HeartbeatInterval);
        RequirePositive("streaming.hb_timeout", streaming.HeartbeatTimeout);
        RequirePositive("bayou.request_timeout", streaming.RequestTimeout);
        RequirePositive("bayou.majority_timeout", streaming.MajorityTimeout);
    }

    private void ValidateSql(ServerOptions options)
    {
        if (options.Streaming.Store != StoreKind.Sql)
        {
            return;
        }

        if (options.Sql.Driver != "postgres")
        {
            Add("streaming.sql.driver", $"driver must be postgres, not \"{options.Sql.Driver}\"");
        }

        if (options.Peers is not null)
        {
            Add("streaming.store",
                "store must be FILE in a cluster, not SQL; for standby servers on one database, use ft_group instead of a cluster");
        }

        if (options.Sql.Source.Length == 0)
        {
            Add("streaming.sql.source", $"a store of type SQL needs a database: sql.source, or {ServerConfiguration.PostgresVariable} in the environment");
        }
        else if (databases?.FindMistakeInSource(options.Sql.Source) is { } mistake)
        {
            Add("streaming.sql.source", mistake);
        }
    }

    private void ValidatePostgres(ServerOptions options)
    {
        if (!options.UsesPostgres)
        {
            return;
        }

        if (options.Peers is null)
        {
            Add("bayou.metadata", "metadata: postgres needs a cluster: add streaming.cluster, or remove metadata");
        }

        if (options.Postgres.Length == 0)
        {
            Add("bayou.metadata",
                $"metadata: postgres needs a connection string: bayou.postgres, or {ServerConfiguration.PostgresVariable} in the environment");
        }
        else if (databases?.FindMistakeInConnection(options.Postgres) is { } mistake)
        {
            Add("bayou.postgres", $"postgres is not a valid connection string: {mistake}");
        }
    }

    private void ValidateLimits(StreamingOptions streaming)
    {
        RequireNotNegative("streaming.store_limits.max_age", streaming.Limits.MaxAge);
        RequireNotNegative("streaming.store_limits.max_inactivity", streaming.Limits.MaxInactivity);
        foreach (var name in streaming.ChannelLimits.Keys.Where(name => !IsChannelName(name, allowWildcards: true)))
        {
            Add($"channels {name}", InvalidChannel(name));
        }

        foreach (var name in streaming.ChannelPolicies.Keys.Where(name => !IsChannelName(name, allowWildcards: true)))
        {
            Add($"bayou.channels {name}", InvalidChannel(name));
        }

        var literals = streaming.ChannelLimits.Keys.Count(name => IsChannelName(name, allowWildcards: false));
        if (streaming.MaxChannels > 0 && literals > streaming.MaxChannels)
        {
            Add(
                "streaming.store_limits.channels",
                $"channels names {literals} channels, but max_channels is {streaming.MaxChannels}");
        }
    }

    private void ValidateDeadLetters(StreamingOptions streaming)
    {
        foreach (var (name, policy) in streaming.ChannelPolicies)
        {
            if (policy.DeadLetters is not { Value: var target })
            {
                continue;
            }

            var path = $"bayou.channels {name}";
            if (policy.MaxDeliveries == 0)
            {
                Add(path, $"dead_letters of \"{name}\" needs max_deliveries");
            }
            else if (!IsChannelName(target, allowWildcards: false))
            {
                Add(path, $"dead_letters of \"{name}\" must be the name of one channel, not \"{target}\"");
            }
            else if (streaming.IsPartitioned && !streaming.ChannelLimits.Keys.Any(pattern => Wildcards.Covers(pattern, target)))
            {
                Add(path, $"dead_letters of \"{name}\" must be a channel of this server in store_limits.channels, not \"{target}\"");
            }
            else if (FindReturn(streaming, policy) is { } channel)
            {
                Add(path,
                    $"dead_letters of \"{name}\" come back to it through \"{channel}\": add an entry \"{channel}\" without dead_letters");
            }
        }
    }

    /// <summary>
    /// Follows dead letters from channel to channel, and returns the first channel to which the same policy applies again; null if there is none.
    /// </summary>
    private static ChannelName? FindReturn(StreamingOptions streaming, ChannelPolicy policy)
    {
        var seen = new HashSet<ChannelName>();
        for (var next = policy.DeadLetters; next is { } channel && seen.Add(channel);)
        {
            var following = ChannelPolicyResolver.Resolve(streaming, channel.Value);
            if (ReferenceEquals(following, policy))
            {
                return channel;
            }

            next = following.DeadLetters;
        }

        return null;
    }

    private void ValidatePartitioning(ServerOptions options)
    {
        if (!options.Streaming.IsPartitioned)
        {
            return;
        }

        if (options.Streaming.ChannelLimits.Count == 0)
        {
            Add("streaming.partitioning", "partitioning needs channels: name them in store_limits.channels");
        }

        if (options.Peers is not null)
        {
            Add("streaming.partitioning", "partitioning cannot be used in a streaming cluster");
        }
    }

    private void ValidateMirror(StreamingOptions streaming, bool hasJetStream)
    {
        if (streaming.Mirror is not { } mirror)
        {
            return;
        }

        if (mirror.Servers.Count == 0)
        {
            Add("bayou.mirror", "mirror.servers is missing");
        }

        if (mirror.CopiesStreams ? !hasJetStream : mirror.Accounts.Count > 0 || mirror.CaFile is not null)
        {
            Add("bayou.mirror", mirror.CopiesStreams
                ? "mirror.jetstream needs JetStream on this server"
                : "mirror.accounts and mirror.ca_file are for streams: add \"jetstream: true\" to the block");
        }

        if (mirror is { CopiesChannels: true, Monitoring: null } && mirror.Channels.Any(static channel => channel.AsSpan().ContainsAny('*', '>')))
        {
            Add("bayou.mirror", "mirror.monitoring is missing: the mirror finds channels for a pattern there");
        }

        if (streaming.IsPartitioned)
        {
            Add("bayou.mirror", "mirror cannot be used with partitioning");
        }
    }

    private static string InvalidChannel(string name) =>
        $"invalid channel name \"{name}\": it must be tokens separated by dots, without '/'; a wildcard is a whole token, and '>' the last one";

    private static bool IsLiteralSubject(string text) =>
        IsChannelName(text, allowWildcards: false) && !text.AsSpan().ContainsAny(NotInSubjects);

    /// <summary>The rule of NATS Streaming: tokens between dots, no slash; a wildcard is a token of its own, '>' the last.</summary>
    private static bool IsChannelName(string name, bool allowWildcards) =>
        ChannelPattern.IsValid(name) && !name.Contains('/', StringComparison.Ordinal) && (allowWildcards || !name.AsSpan().ContainsAny('*', '>'));
}
