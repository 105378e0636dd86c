namespace Bayou.Storage;

/// <summary>Result of one call of <see cref="SiloStore.Scrub"/>.</summary>
/// <param name="Bytes">Bytes read; may be somewhat more than asked for.</param>
/// <param name="FaultCount">Damaged segments and checkpoint copies found. Segments are in <see cref="ChannelLog.Faults"/> from here on.</param>
/// <param name="IsPassComplete">The pass has checked everything; the next call begins a new pass.</param>
public readonly record struct ScrubStep(long Bytes, int FaultCount, bool IsPassComplete);
