using Bayou.Hosting;
using Bayou.Hosting.Configuration;
using Bayou.Postgres;
using Bayou.Silo;
using Bayou.Silo.Administration;
using Bayou.Silo.Signals;
using Bayou.Silo.StoreCommands;
using Microsoft.Extensions.Hosting.WindowsServices;

// "help" and "version" also work as words, as in nats-server.
args = args switch
{
    ["help"] or ["help", "help"] => ["-h"],
    ["help", .. var command] => [.. command, "--help"],
    ["version"] => ["-v"],
    _ => args,
};

if (AdminCommand.Handles(args))
{
    var outside = CommandEnvironment.OfProcess() with { ReadTypedLine = Terminal.IsInteractive ? Terminal.ReadLineAsync : null };
    return await AdminCommand.RunAsync(args, Console.Out, Console.Error, outside);
}

var environment = ConfigurationEnvironment.OfProcess() with { Databases = PostgresDriver.Instance, TestStore = StoreChoice.Rehearse };
if (args is [ImportCommand.Name, .. var rest])
{
    return await ImportCommand.RunAsync(rest, environment, Console.Out, Console.Error);
}

if (args is [RestoreCommand.Name, ..])
{
    return await RestoreCommand.RunAsync(args[1..], environment, Console.Out, Console.Error);
}

if (args is [RecoverCommand.Name, ..])
{
    return await RecoverCommand.RunAsync(args[1..], environment, Console.Out, Console.Error);
}

if (WindowsServiceHelpers.IsWindowsService())
{
    // A Windows service starts in a system folder, which is no place for data.
    Environment.CurrentDirectory = AppContext.BaseDirectory;
}

SignalDisposition.HeedInterrupts();
SignalRelay.BridgeRestarts();
Warmup.Begin();
var loaded = ServerConfiguration.Load(args, environment with { StartClock = CommandEnvironment.OfProcess().Time });
Console.Out.Write(loaded.Output);
Console.Error.Write(loaded.ErrorOutput);
if (loaded.Signal is { } signal)
{
    return SignalSender.Send(signal, Console.Error);
}

if (loaded.Options is { Gateway.JetStream.IsEnabled: true })
{
    Warmup.BeginJetStream();
}

SocketThreads.Prepare();
return loaded.Options is { } options ? await ServerProcess.RunAsync(options, loaded, () => ServerConfiguration.Load(args, environment)) : loaded.ExitCode;
