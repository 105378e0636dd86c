namespace Bayou.Replication;

/// <summary>The cluster knows a later start of this silo than its data directory does, so the directory lacks data that the silo acknowledged.</summary>
public sealed class OutdatedDataException() : Exception(
    "The data directory is older than what the cluster has seen of this node: it was restored from a copy, or a copy of it is in use. "
    + "Give the node an empty directory; the others bring it up to date.");
