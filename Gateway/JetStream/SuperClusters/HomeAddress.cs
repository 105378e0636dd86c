using System.Text;

namespace Bayou.Gateway.JetStream.SuperClusters;

/// <summary>
/// The address of a message for a stream's home: a letter for its kind, a digit for the clusters that it has passed, and for a publish the stream's key.
/// </summary>
internal static class HomeAddress
{
    /// <summary>A stream's former home forwards its messages. This limit stops a loop between two clusters that disagree on the home.</summary>
    public const int MaxHops = 3;

    private static readonly byte[][] OfRequests = [.. Enumerable.Range(0, MaxHops + 1).Select(static hops => new[] { (byte)'R', (byte)('0' + hops) })];

    public static byte[] OfPublish(string key, int hops) => [(byte)'P', (byte)('0' + hops), .. Encoding.UTF8.GetBytes(key)];

    /// <summary>The address for messages that a server publishes itself, such as advisories. It lets the stream tell them from a client's imitation.</summary>
    public static byte[] OfServerPublish(string key, int hops) => [(byte)'S', .. OfPublish(key, hops).AsSpan(1)];

    public static bool IsOfServer(ReadOnlySpan<byte> address) => address is [(byte)'S', ..];

    /// <summary>The address of pulls, acks, direct gets and the messages of backups, whose subjects say what they are for.</summary>
    public static byte[] OfRequest(int hops) => OfRequests[hops];

    /// <summary>Reads an address; the key is empty for a request.</summary>
    public static bool TryRead(ReadOnlySpan<byte> address, out int hops, out ReadOnlySpan<byte> key)
    {
        var isValid = address is [(byte)'P' or (byte)'S', _, _, ..] or [(byte)'R', _] && address[1] - '0' is >= 1 and <= MaxHops;
        hops = isValid ? address[1] - '0' : 0;
        key = isValid ? address[2..] : default;
        return isValid;
    }
}
