using Bayou.Gateway.JetStream.Events;
using Bayou.Gateway.JetStream.Protocol;
using Bayou.Grains.Interfaces;
using Bayou.Records.Retries;

namespace Bayou.Gateway.JetStream.Api;

/// <summary>Checks an operator's settings without applying them. A dry run never leaves this cluster, since an older one would carry the request out.</summary>
internal sealed partial class JetStreamApi
{
    /// <inheritdoc cref="IStreamAdministration.CheckAsync"/>
    public async Task<byte[]> CheckAsync(string subject, byte[] body, WriteRights? rights = null)
    {
        var call = new ApiCall(ApiSubject.Prefix + subject, body, static () => null) { IsAudited = false };
        if (await WaitUntilReadyAsync(RequestDeadline.Left) is not { } timeLeft)
        {
            return RefuseEarly(call).Body;
        }

        var request = ApiSubject.Parse(call.Subject)!.Value;
        using var deadline = BeginDeadline(request.Operation, timeLeft);
        try
        {
            return ApiAnswer.Write(request.Operation, Check(call, request.Operation) ?? await TryOutAsync(request, body, rights));
        }
        catch (Exception exception)
        {
            return Fail(call, request.Operation, exception).Body;
        }
    }

    private async Task<object> TryOutAsync(ApiSubject request, byte[] body, WriteRights? rights) =>
        FindHome(request.Stream) is { } home ? new Passed($"cluster {home}")
        : request.Operation switch
        {
            ApiOperation.StreamCreate or ApiOperation.StreamUpdate when await Streams.CheckTargetsAsync(request, body, rights) is { } error => error,
            ApiOperation.StreamCreate => await TryOutCreationAsync(request.Stream, ApiJson.Read<StreamConfig>(body)),
            ApiOperation.StreamUpdate => await Streams.CheckUpdateAsync(request.Stream, ApiJson.Read<StreamConfig>(body)),
            _ => await Consumers.CheckAsync(request, body, rights),
        } ?? new Passed();

    /// <summary>Another cluster has its own limits, and may have the servers that this one lacks.</summary>
    private async Task<object?> TryOutCreationAsync(string name, StreamConfig config)
    {
        var named = config.Placement?.Cluster;
        if (SuperCluster is { } cluster && named is not null && named != cluster.Name && cluster.Calls.Knows(named))
        {
            return new Passed($"cluster {named}");
        }

        var error = await Streams.CheckCreationAsync(name, config);
        return SuperCluster is not null && named is null && LacksServers(error?.ErrorCode) ? new Passed("another cluster") : error;
    }
}
