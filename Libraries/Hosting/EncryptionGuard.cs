using Bayou.Grains.Interfaces;
using Bayou.Hosting.Clustering;
using Bayou.Hosting.Configuration;
using Bayou.Records.Encryption;
using Bayou.Records.Retries;
using Microsoft.Extensions.Logging;

namespace Bayou.Hosting;

/// <summary>
/// Keeps a server from serving clients if it cannot decrypt the store. A server with a new key stores messages as before until all servers have that key, so
/// that each can read what the others write.
/// </summary>
internal sealed partial class EncryptionGuard(
    ServerOptions options, TaskCompletionSource settled, IGrainFactory grains, PeerKeys peers, TimeProvider time, ILogger<EncryptionGuard> logger,
    PayloadCipher? cipher = null) : IDisposable
{
    private readonly PeriodicTimer _timer = new(CallTimes.Of(time).JobPause, time);

    private IEncryptionGrain Keys => grains.GetGrain<IEncryptionGrain>(0);

    /// <exception cref="IOException">The messages are encrypted, and not with the key of this server.</exception>
    public async Task RequireKeyAsync(CancellationToken cancellation)
    {
        // Released servers know the first question only, so the second is asked only where a key changes or has changed.
        if (!(cipher is not null && peers.AnyDiffers) && await Keys.AcceptsAsync(cipher?.Fingerprint ?? ReadOnlyMemory<byte>.Empty))
        {
            settled.TrySetResult();
            return;
        }

        var ring = cipher is null
            ? throw new IOException("The messages in this store are encrypted, and there is no encryption_key")
            : await OfferAsync(cipher, cancellation);
        if (ring.Verdict == KeyVerdict.Refused)
        {
            throw new IOException("The messages in this store are encrypted with another key than the encryption_key that was given");
        }

        if (ring.Verdict == KeyVerdict.Waiting)
        {
            cipher.Wait(isPlain: ring.Fingerprint.Length == 0);
            LogWaiting(ring.Fingerprint.Length == 0 ? "in plain" : "under the previous key");
            _ = WatchLoop.RunAsync(() => TrySwitchAsync(cipher), LogNotAsked, time, CancellationToken.None);
        }

        cipher.Learn(ring.Former);
        settled.TrySetResult();
    }

    /// <summary>Whether a gateway that has started would be refused now, because a key that it lacks has come into force.</summary>
    public async Task<bool> IsOutdatedAsync() => cipher is null
        ? !await Keys.AcceptsAsync(ReadOnlyMemory<byte>.Empty)
        : (await Keys.OfferAsync(MakeOffer(cipher))).Verdict == KeyVerdict.Refused;

    public void Dispose() => _timer.Dispose();

    /// <summary>
    /// Offers the key until the cluster can judge it. That needs a heartbeat from every server, and one that has just started may not have been heard yet.
    /// </summary>
    private async Task<KeyRing> OfferAsync(PayloadCipher own, CancellationToken cancellation)
    {
        string? logged = null;
        var pauses = CallTimes.Of(time).JobPauses();
        while (true)
        {
            var ring = await Keys.OfferAsync(MakeOffer(own));
            if (ring.Obstacle is not { } obstacle)
            {
                return ring;
            }

            if (obstacle != logged)
            {
                LogObstacle(logged = obstacle);
            }

            await Task.Delay(pauses.Next(), time, cancellation);
        }
    }

    private KeyOffer MakeOffer(PayloadCipher own) => new(own.Fingerprint.ToArray(), own.PreviousFingerprint.ToArray(), own.WrapPrevious())
    {
        IsOfGateway = options.Role == ServerRole.Gateway,
        Holders = [.. peers.Holders, options.Peers?.NodeId ?? ""],
        SeesOtherKey = peers.AnyDiffers,
    };

    /// <summary>Offers the key again at the next tick, and uses it if all servers have it by now. True if no further offer is needed.</summary>
    private async Task<bool> TrySwitchAsync(PayloadCipher own)
    {
        if (!await _timer.WaitForNextTickAsync())
        {
            // The server is stopping.
            return true;
        }

        if ((await Keys.OfferAsync(MakeOffer(own))).Verdict != KeyVerdict.InForce)
        {
            return false;
        }

        own.Switch();
        LogInForce();
        return true;
    }

    [LoggerMessage(5084, LogLevel.Warning, "Messages are stored {How} until every server has the encryption key of this one")]
    private partial void LogWaiting(string how);

    [LoggerMessage(5097, LogLevel.Warning, "The start waits. {Obstacle}")]
    private partial void LogObstacle(string obstacle);

    [LoggerMessage(5085, LogLevel.Information, "Every server has the encryption key: new messages are stored under it")]
    private partial void LogInForce();

    [LoggerMessage(5086, LogLevel.Warning, "Asking whether every server has the encryption key failed")]
    private partial void LogNotAsked(Exception exception);
}
