namespace Bayou.Gateway.Routing;

/// <summary>Joins an account, a subject and an optional queue group into one key, separated by spaces, which none of them can contain.</summary>
internal static class InterestKey
{
    public static byte[] Of(ReadOnlySpan<byte> account, ReadOnlySpan<byte> subject, ReadOnlySpan<byte> queueGroup) =>
        queueGroup.IsEmpty ? [.. account, (byte)' ', .. subject] : [.. account, (byte)' ', .. subject, (byte)' ', .. queueGroup];

    /// <summary>The same for the leaf cluster <paramref name="origin"/>, if there is one.</summary>
    public static byte[] Of(ReadOnlySpan<byte> account, ReadOnlySpan<byte> subject, ReadOnlySpan<byte> queueGroup, ReadOnlySpan<byte> origin) =>
        origin.IsEmpty ? Of(account, subject, queueGroup) : [.. Of(account, subject, queueGroup), (byte)'\t', .. origin];
}
