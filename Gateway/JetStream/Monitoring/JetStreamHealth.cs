using Bayou.Gateway.Accounts;
using Bayou.Gateway.SystemServices.Monitoring;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Streams;
using Microsoft.AspNetCore.Http;

namespace Bayou.Gateway.JetStream.Monitoring;

/// <summary>JetStream's part of <c>/healthz</c>: the metadata, and the streams that have a replica on this server.</summary>
/// <param name="accounts">The accounts.</param>
/// <param name="replicas">The replicas of this server; null on a gateway.</param>
/// <param name="isServing">Whether requests can be answered.</param>
/// <param name="isStrict">Whether a <see cref="HealthQuestion.IsPlainPodProbe"/> is judged too, as by nats-server.</param>
internal sealed class JetStreamHealth(AccountTable accounts, IServerReplicas? replicas, Func<bool> isServing, Func<bool> isStrict)
{
    public async Task<IReadOnlyList<HealthProblem>> CheckAsync(HealthQuestion question)
    {
        var (account, name, consumer, isMetaOnly) = question;
        if (question.IsPlainPodProbe && !isStrict())
        {
            return [];
        }

        if (!isServing())
        {
            return [new("JETSTREAM", "JetStream has not established contact with a meta leader")];
        }

        if (replicas is { HasCurrentMetadata: false })
        {
            return [new("JETSTREAM", "JetStream is not current with the meta leader")];
        }

        if (isMetaOnly || replicas is null)
        {
            return [];
        }

        if (account.Length > 0 && accounts.Find(account) is not { HasJetStream: true })
        {
            return NotFound(new("ACCOUNT", $"JetStream account \"{account}\" not found", account));
        }

        if (name.Length > 0)
        {
            if ((await replicas.ListAsync()).FirstOrDefault(replica => IsAskedFor(replica.Stream)) is not { } found)
            {
                return NotFound(new("STREAM", $"JetStream stream \"{name}\" not found on account \"{account}\"", account, name));
            }

            if (consumer.Length > 0 && !(await replicas.ListConsumersAsync(found.Stream.Channel)).Contains(consumer))
            {
                return NotFound(new(
                    "CONSUMER", $"JetStream consumer \"{consumer}\" not found for stream \"{name}\" on account \"{account}\"", account, name, consumer));
            }
        }

        // Just after a start, only the other servers know which replicas lag.
        var troubles = replicas.FindTroubles().Where(one => IsAskedFor(one.Stream)).ToList();
        return troubles.Count == 0 && account.Length == 0 && !replicas.HasCaughtUp
            ? [new("JETSTREAM", "JetStream has not caught up with the leaders of its streams yet")]
            : [.. troubles.Select(static one => Describe(ChannelKey.Parse(one.Stream.Name), one.Trouble))];

        bool IsAskedFor(StreamSettings stream) =>
            ChannelKey.Parse(stream.Name) is var key && (account.Length == 0 || key.Account == account) && (name.Length == 0 || key.Name == name);
    }

    private static HealthProblem[] NotFound(HealthProblem problem) => [problem with { StatusCode = StatusCodes.Status404NotFound }];

    private static HealthProblem Describe(ChannelKey stream, ReplicaTrouble trouble) => new(
        "STREAM",
        $"JetStream stream '{stream.Account} > {stream.Name}' is not current: "
            + trouble switch
            {
                ReplicaTrouble.Stopped => "a fault has stopped it",
                ReplicaTrouble.NoQuorum => "most of its servers are down",
                ReplicaTrouble.Behind => "its replica here is still being copied",
                ReplicaTrouble.NoRoom => "the limit of this server leaves no room for its replica",
                _ => "its replica here is damaged",
            },
        stream.Account,
        stream.Name);
}
