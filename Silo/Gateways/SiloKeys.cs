using System.Collections.Concurrent;
using System.Text.Json;
using Bayou.Gateway.Peers.Routes;
using Bayou.Hosting.Clustering;
using Bayou.Records.Encryption;
using Microsoft.Extensions.Logging;

namespace Bayou.Silo.Gateways;

/// <summary>Compares a gateway's encryption key with those of the servers. They may be restored or get a new key while the gateway runs. Any thread.</summary>
internal sealed partial class SiloKeys(ILogger<SiloKeys> logger, PayloadCipher? cipher = null)
{
    private readonly ConcurrentDictionary<string, bool> _others = new(StringComparer.Ordinal);

    /// <summary>Whether a server has another key than this gateway, or only one of the two has a key.</summary>
    public bool AnyDiffers => _others.Values.Contains(true);

    /// <summary>False for a server that would acknowledge messages of this gateway and could not read them. A start asks the cluster instead.</summary>
    public bool TryAdd(RoutePeer peer, JsonElement description)
    {
        var (key, own) = (PeerDescription.TextOf(description, PeerDescription.EncryptionKey) ?? "", HexOf(cipher?.Fingerprint ?? default));
        var writing = cipher is { IsEncrypting: true, Settled.IsCompleted: true } ? HexOf(cipher.WritingFingerprint) : null;
        var isReadable = writing is null || key == own || key == writing || PeerDescription.TextOf(description, PeerDescription.PreviousKey) == writing;
        if (!isReadable && !_others.ContainsKey(peer.ServerId))
        {
            LogPassedOver(peer.ServerName);
        }

        _others[peer.ServerId] = isReadable && key != own;
        return isReadable;
    }

    public void Remove(RoutePeer peer) => _others.TryRemove(peer.ServerId, out _);

    private static string HexOf(ReadOnlyMemory<byte> fingerprint) => Convert.ToHexStringLower(fingerprint.Span);

    [LoggerMessage(5122, LogLevel.Error,
        "Server {Server} lacks the encryption key of this gateway, and is not used. If the cluster was restored, restart the gateway with its key")]
    private partial void LogPassedOver(string server);
}
