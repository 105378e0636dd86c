namespace Bayou.Gateway.Routing;

/// <summary>Joins an account, a subject and an optional queue group into one key, separated by spaces, which none of them can contain.</summary>
internal static class InterestKey
{
    public static byte[] Of(ReadOnlySpan<byte> account, ReadOnlySpan<byte> subject, ReadOnlySpan<byte> queueGroup) =>
        queueGroup.IsEmpty ? [.. account, (byte)' ', .. subject] : [.. account, (byte)' ', .. subject, (byte)' ', .. queueGroup];

    /// <summary>Takes a key apart; the queue group is empty where there is none.</summary>
    public static void Split(ReadOnlySpan<byte> key, out ReadOnlySpan<byte> account, out ReadOnlySpan<byte> subject, out ReadOnlySpan<byte> queueGroup)
    {
        account = key[..key.IndexOf((byte)' ')];
        subject = key[(account.Length + 1)..];
        var blank = subject.IndexOf((byte)' ');
        queueGroup = blank < 0 ? default : subject[(blank + 1)..];
        subject = blank < 0 ? subject : subject[..blank];
    }
}
