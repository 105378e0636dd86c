namespace Bayou.Records.Network;

/// <summary>Limits after which the system gives up a connection whose peer does not answer.</summary>
/// <param name="UnconfirmedSeconds">Seconds after which unacknowledged bytes end the connection.</param>
/// <param name="KeepAliveSeconds">Seconds of silence before the first keep-alive probe, and between probes.</param>
/// <param name="Probes">Unanswered probes that end the connection.</param>
public sealed record SilenceLimits(int UnconfirmedSeconds, int KeepAliveSeconds, int Probes);
