using System.Diagnostics;

namespace Bayou.TestKit;

/// <summary>Programs of the machine, run to their end.</summary>
public static class Programs
{
    /// <summary>The program that BAYOU_NATS_SERVER names, or the machine's nats-server; null if there is none.</summary>
    public static string? NatsServer => Environment.GetEnvironmentVariable("BAYOU_NATS_SERVER") is { Length: > 0 } named ? named : Find("nats-server");

    /// <summary>Whether a program is on the path, or where the administrator's programs are.</summary>
    public static bool Have(string program) => Find(program) is not null;

    /// <summary>The full path of a program, or null.</summary>
    public static string? Find(string program) => (Environment.GetEnvironmentVariable("PATH") ?? "")
        .Split(Path.PathSeparator)
        .Append("/usr/sbin")
        .Select(folder => Path.Combine(folder, program))
        .FirstOrDefault(File.Exists);

    /// <summary>Runs a command that must succeed; returns its output.</summary>
    public static async Task<string> RunAsync(IReadOnlyList<string> command, string? folder = null, TimeSpan? timeout = null)
    {
        (var exitCode, var output) = await TryAsync(command, folder, timeout);
        return exitCode == 0 ? output : throw new InvalidOperationException($"{string.Join(' ', command)}: exit code {exitCode}\n{output}");
    }

    /// <summary>Runs a command; returns both of its outputs as one text.</summary>
    public static async Task<(int ExitCode, string Output)> TryAsync(IReadOnlyList<string> command, string? folder = null, TimeSpan? timeout = null)
    {
        using var limit = new CancellationTokenSource(timeout ?? 2 * Timeouts.Long);
        var (exitCode, output, errors) = await CaptureAsync(new ProcessStartInfo(command[0], command.Skip(1)) { WorkingDirectory = folder ?? "" }, limit.Token);
        return exitCode == ServerProcess.Killed && limit.IsCancellationRequested
            ? throw new TimeoutException($"{string.Join(' ', command)} has not ended. It wrote:\n{output}{errors}")
            : (exitCode, output + errors);
    }

    /// <summary>Runs a program until it ends, or <paramref name="kill"/> ends it and its children by SIGKILL. An input that is redirected is empty.</summary>
    public static async Task<(int ExitCode, string Output, string Errors)> CaptureAsync(ProcessStartInfo start, CancellationToken kill)
    {
        start.RedirectStandardOutput = start.RedirectStandardError = true;
        using var process = Process.Start(start)!;
        if (start.RedirectStandardInput)
        {
            process.StandardInput.Close();
        }

        var errors = process.StandardError.ReadToEndAsync(CancellationToken.None);
        var output = process.StandardOutput.ReadToEndAsync(CancellationToken.None);
        await using (kill.Register(() => process.Kill(entireProcessTree: true)))
        {
            await process.WaitForExitAsync(CancellationToken.None);
        }

        return (process.ExitCode, await output, await errors);
    }
}
