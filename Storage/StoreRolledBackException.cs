namespace Bayou.Storage;

/// <summary>The store has gone back to an earlier state than the one that its server knows. After a restart the server goes on from that state.</summary>
public sealed class StoreRolledBackException(string message) : IOException(message);
