using Bayou.Gateway.Accounts;
using Bayou.Gateway.JetStream.LiveMigration;
using Bayou.Gateway.JetStream.Streams;
using Bayou.Gateway.JetStream.SuperClusters;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Streams;

namespace Bayou.Gateway.JetStream.Api;

/// <summary>Carries the calls between the two homes of a moving stream. Only their silos interpret the content.</summary>
internal sealed class OtherHomes : IOtherHomes
{
    private const string Verb = "JS_MOVE";

    /// <summary>Enough for a page of messages on a slow connection. A connection that is dead ends the call earlier.</summary>
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(30);

    private readonly SuperCluster? _cluster;
    private readonly AccountTable _accounts;
    private readonly Func<string, MovingStreams> _movingTo;

    /// <param name="cluster">Null for a server that is not part of a super-cluster, where a move that it has stored finds no other home.</param>
    /// <param name="accounts">Has the account of a stream that is offered.</param>
    /// <param name="movingTo">The rules for the streams of an account.</param>
    /// <param name="grains">Reaches the silos.</param>
    public OtherHomes(SuperCluster? cluster, AccountTable accounts, Func<string, MovingStreams> movingTo, IGrainFactory grains)
    {
        (_cluster, _accounts, _movingTo) = (cluster, accounts, movingTo);
        cluster?.Calls.Handle(Verb, (caller, request) => grains.GetGrain<IMovesGrain>(0).AnswerAsync(caller, request));
    }

    public Task<byte[]?> CallAsync(string cluster, byte[] request) =>
        _cluster?.Calls.CallAsync(cluster, Verb, request, Timeout) ?? Task.FromResult<byte[]?>(null);

    public async Task<string?> CheckAsync(StreamSettings stream)
    {
        var account = ChannelKey.Parse(stream.Name).Account;
        await _accounts.LoadAsync(account);
        return await _movingTo(account).CheckAsync(AccountStreams.Shown(stream));
    }

    public string? FindObstacle(string stream) => _cluster?.Directory.View.FindObstacleToMove(stream);

    public Task AnnounceAsync() => _cluster?.Directory.AnnounceAsync() ?? Task.CompletedTask;
}
