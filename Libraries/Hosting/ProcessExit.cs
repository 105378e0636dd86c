namespace Bayou.Hosting;

/// <summary>Ends the server's process at once. A simulation, which has many servers in one process, registers another way.</summary>
internal delegate void ProcessExit(int exitCode);
