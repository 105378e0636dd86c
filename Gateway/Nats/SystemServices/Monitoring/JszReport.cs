namespace Bayou.Gateway.SystemServices.Monitoring;

/// <summary>The content of <c>/jsz</c> without JetStream.</summary>
internal sealed record JszReport
{
    public required string ServerId { get; init; }
    public required string Now { get; init; }
    public bool Disabled { get; init; } = true;
    public JszLimits Config { get; init; }
    public long Memory { get; init; }
    public long Storage { get; init; }
    public long ReservedMemory { get; init; }
    public long ReservedStorage { get; init; }
    public int Accounts { get; init; }
    public int HaAssets { get; init; }
    public JszRequests Api { get; init; }
    public int Streams { get; init; }
    public int Consumers { get; init; }
    public long Messages { get; init; }
    public long Bytes { get; init; }
}

internal readonly record struct JszLimits(long MaxMemory, long MaxStorage);

internal readonly record struct JszRequests(long Total, long Errors);
