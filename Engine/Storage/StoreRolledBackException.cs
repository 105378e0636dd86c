namespace Bayou.Storage;

/// <summary>The store has gone back to an earlier state than its server knows. After a restart the server continues from that earlier state.</summary>
public sealed class StoreRolledBackException(string message) : IOException(message);
