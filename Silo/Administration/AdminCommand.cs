using System.CommandLine;
using Bayou.Silo.Commands;

namespace Bayou.Silo.Administration;

/// <summary>
/// The commands for running servers: those that inspect and change a cluster through any of its servers, and those that send and receive messages as
/// clients.
/// </summary>
internal static class AdminCommand
{
    /// <summary>Whether a command line is for such a command rather than for the server.</summary>
    public static bool Handles(IReadOnlyList<string> args) => LiveRestoreCommand.Handles(args) || args is
    [
        ClusterCommand.Name or ChannelCommand.Name or MirrorCommand.Name or BackupCommand.Name or PubCommand.Name or SubCommand.Name or ReqCommand.Name
            or KeyValueCommand.Name or ObjectCommand.Name or StreamCommand.Name or ConsumerCommand.Name or ClientCommand.Name or CompletionCommand.Name
            or CopyCommand.Name, ..
    ];

    /// <summary>Runs a command line that it handles; returns an <see cref="AdminExitCode"/>.</summary>
    public static async Task<int> RunAsync(IReadOnlyList<string> args, TextWriter output, TextWriter errors, CommandEnvironment? outside = null)
    {
        var parsed = Create(output, errors, outside).Parse(args);
        var invocation = new InvocationConfiguration { Output = output, Error = errors, EnableDefaultExceptionHandler = false };
        if (outside is { HeedsSignals: false })
        {
            invocation.ProcessTerminationTimeout = null;
        }

        try
        {
            return UsageErrors.TryWrite(parsed, errors) ? AdminExitCode.Usage : await parsed.InvokeAsync(invocation);
        }
        catch (AdminUsageException exception)
        {
            await errors.WriteLineAsync(PayloadText.Escape(exception.Message));
            return AdminExitCode.Usage;
        }
        catch (OperationCanceledException)
        {
            // The user has pressed Ctrl+C.
            return AdminExitCode.Refused;
        }
        catch (Exception exception)
        {
            await errors.WriteLineAsync($"Unhandled exception: {exception}");
            return AdminExitCode.Refused;
        }
    }

    /// <summary>Creates all commands, with their options.</summary>
    internal static RootCommand Create(TextWriter output, TextWriter errors, CommandEnvironment? outside = null)
    {
        var console = new AdminConsole(output, errors, outside ?? CommandEnvironment.OfProcess());
        var messaging = new MessagingConsole(output, errors, outside?.ReadTypedLine);
        return new RootCommand("A messaging server for NATS and NATS Streaming clients.")
        {
            new ClusterCommand(console).Create(),
            new StreamCommand(console).Create(),
            new ConsumerCommand(console).Create(),
            new ClientCommand(console).Create(),
            new ChannelCommand(console, messaging).Create(),
            new MirrorCommand(console).Create(),
            new BackupCommand(console).Create(),
            new LiveRestoreCommand(console).Create(),
            new PubCommand(messaging).Create(),
            new SubCommand(messaging).Create(),
            new ReqCommand(messaging).Create(),
            new KeyValueCommand(messaging).Create(),
            new ObjectCommand(messaging).Create(),
            new CopyCommand(messaging).Create(),
            new CompletionCommand(output).Create(),
        };
    }
}
