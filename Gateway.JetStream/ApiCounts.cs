namespace Bayou.Gateway.JetStream;

/// <summary>Requests to the API of this server since it started; those of an account count for <paramref name="server"/>, too.</summary>
internal sealed class ApiCounts(ApiCounts? server = null)
{
    private static readonly byte[] RefusalMark = [.. "_response\",\"error\":"u8];
    private long _total;
    private long _errors;

    public RequestCounts Current => new(Interlocked.Read(ref _total), Interlocked.Read(ref _errors));

    /// <summary>Counts an answer.</summary>
    public byte[] Count(byte[] answer)
    {
        Interlocked.Increment(ref _total);
        if (answer.AsSpan(0, Math.Min(answer.Length, 128)).IndexOf(RefusalMark) >= 0)
        {
            Interlocked.Increment(ref _errors);
        }

        return server?.Count(answer) ?? answer;
    }
}
