namespace Bayou.Hosting;

/// <summary>Starts the server's program again at once. A simulation, which has many servers in one process, registers another way.</summary>
internal delegate void ProcessRestart();
