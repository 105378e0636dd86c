namespace Bayou.Workloads.Stages;

/// <summary>A client's TCP connection.</summary>
/// <param name="Bytes">Reads and writes throw <see cref="IOException"/> or <see cref="ObjectDisposedException"/> once it is broken.</param>
/// <param name="Reset">Ends it as a crash of the client would; unread bytes are lost.</param>
public sealed record ClientStream(Stream Bytes, Action Reset);
