namespace Bayou.Grains.Shared.Loading;

/// <summary>The room that the limits of an account leave for a stream that is restored; <see cref="long.MaxValue"/> for no limit.</summary>
/// <param name="Bytes">Bytes that its messages may take.</param>
/// <param name="LargestLimit">The value up to which its <c>max_bytes</c> is raised for messages that have grown; null to raise none.</param>
public readonly record struct LoadRoom(long Bytes, long? LargestLimit);
