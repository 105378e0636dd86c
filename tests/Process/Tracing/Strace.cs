using System.Diagnostics;
using Bayou.TestKit;
using Xunit;

namespace Bayou.ProcessTests.Tracing;

/// <summary>The system call tracer of Linux, which records the server's calls to the kernel, and can make them fail.</summary>
internal static class Strace
{
    private const string Program = "/usr/bin/strace";

    /// <summary>Launch under the tracer; the test is skipped without it.</summary>
    public static ServerLaunch Trace(string directory, string output, string calls, string? inject = null, int shownBytes = 262144)
    {
        Require();
        string[] injection = inject is null ? [] : ["-e", "inject=" + inject];
        return new ServerLaunch
        {
            Directory = directory,
            Wrapper = [Program, "-f", "--seccomp-bpf", "-y", "-s", $"{shownBytes}", "-o", output, "-e", "trace=" + calls, .. injection],
        };
    }

    /// <summary>Launch in which a call on one file fails: the one of this number that a thread makes.</summary>
    public static ServerLaunch FailStarting(string directory, string output, string call, string path, int number)
    {
        Require();
        return new ServerLaunch { Directory = directory, Wrapper = [Program, .. FailureOptions(output, call, path, number)] };
    }

    /// <summary>Runs a command of the program in which every sync fails.</summary>
    public static Task<(int ExitCode, string Output)> RunWithFailingSyncsAsync(params string[] arguments)
    {
        Require();
        return Programs.TryAsync(
        [
            Program, "-f", "--seccomp-bpf", "-o", "/dev/null", "-e", "trace=fsync,fdatasync", "-e", "inject=fsync,fdatasync:error=EIO",
            ServerProgram.Path, .. arguments,
        ]);
    }

    /// <summary>Runs a command of the program, and records some of its calls with their paths.</summary>
    public static Task<string> RunTracedAsync(string output, string calls, params string[] arguments)
    {
        Require();
        return Programs.RunAsync([Program, "-f", "--seccomp-bpf", "-y", "-s", "4096", "-o", output, "-e", "trace=" + calls, ServerProgram.Path, .. arguments]);
    }

    /// <summary>Runs a command of the program in which the syncs of one file fail.</summary>
    public static Task<(int ExitCode, string Output)> RunWithFailingSyncsOfAsync(string path, params string[] arguments)
    {
        Require();
        return Programs.TryAsync(
        [
            Program, "-f", "--seccomp-bpf", "-o", "/dev/null", "-P", path, "-e", "trace=fsync,fdatasync", "-e", "inject=fsync,fdatasync:error=EIO",
            ServerProgram.Path, .. arguments,
        ]);
    }

    /// <summary>Makes a call of a running server fail, counted from now on. Returns once the tracer is at work.</summary>
    public static Task<Process> FailRunningAsync(int processId, string output, string call, string path) =>
        AttachAsync(processId, FailureOptions(output, call, path, number: 1));

    /// <summary>Lets no sync of a running server end, until the tracer is killed. Returns once the tracer is at work.</summary>
    public static Task<Process> HoldSyncsAsync(int processId) => DelaySyncsAsync(processId, milliseconds: 600_000);

    /// <summary>The same for syncs that only take longer.</summary>
    public static Task<Process> DelaySyncsAsync(int processId, int milliseconds) =>
        AttachAsync(processId, ["-f", "-o", "/dev/null", "-e", "trace=fdatasync", "-e", $"inject=fdatasync:delay_enter={milliseconds * 1000}"]);

    private static async Task<Process> AttachAsync(int processId, string[] options)
    {
        Require();
        var tracer = Process.Start(new ProcessStartInfo(Program, [.. options, "-p", $"{processId}"])
        {
            RedirectStandardError = true,
            UseShellExecute = false,
        })!;
        while (await tracer.StandardError.ReadLineAsync().WaitAsync(Timeouts.Long) is { } line)
        {
            if (line.Contains("attached", StringComparison.Ordinal))
            {
                return tracer;
            }
        }

        throw new InvalidOperationException($"strace could not attach to process {processId}.");
    }

    private static void Require()
    {
        if (!File.Exists(Program))
        {
            Assert.Skip("strace is not installed; without it this guarantee is not tested here.");
        }
    }

    private static string[] FailureOptions(string output, string call, string path, int number) =>
        ["-f", "-y", "-o", output, "-P", path, "-e", $"trace={call}", "-e", $"inject={call}:error=EIO:when={number}"];
}
