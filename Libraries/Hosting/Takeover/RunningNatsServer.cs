using System.Net;
using System.Net.Sockets;
using Bayou.Hosting.Configuration;
using Bayou.Import;
using Bayou.Import.JetStream;
using Bayou.Records.Network;

namespace Bayou.Hosting.Takeover;

/// <summary>
/// Looks for a nats-server that still runs on a directory. It takes no lock, and closes its files when it is idle, so there are only signs: its process, its
/// port, and files that change while they are read.
/// </summary>
internal static class RunningNatsServer
{
    private const string Processes = "/proc";

    /// <summary>Names such a server to the operator; null if there is none among the processes that this one may see. Only Linux shows them so.</summary>
    public static string? Find(LocalFiles files)
    {
        var folders = OperatingSystem.IsLinux() && Directory.Exists(Processes) ? Directory.EnumerateDirectories(Processes) : [];
        return folders.FirstOrDefault(folder => char.IsAsciiDigit(Path.GetFileName(folder)[0]) && Uses(folder, files)) is { } process
            ? $"nats-server is still running on {files.Name}, as process {Path.GetFileName(process)}"
            : null;
    }

    /// <exception cref="SourceException">There is such a server.</exception>
    public static void RequireNone(LocalFiles files)
    {
        if (Find(files) is { } sight)
        {
            throw new SourceException($"{sight}. Stop it first.");
        }
    }

    /// <summary>
    /// With the same configuration, a nats-server that still runs has the ports. And a start that failed on one of them afterwards would leave its store.
    /// </summary>
    /// <exception cref="SourceException">A port is taken.</exception>
    public static void RequireFreePorts(ServerOptions options)
    {
        foreach (var port in ServerPort.AllOf(options))
        {
            try
            {
                SystemNetwork.Instance.Reserve(new IPEndPoint(port.Host, port.Number)).Dispose();
            }
            catch (SocketException exception)
            {
                throw new SourceException(
                    $"Cannot listen on port {port.Number} ({port.Setting}): {exception.Message}. "
                        + "If nats-server is still running, stop it before its files are taken over.",
                    exception);
            }
        }
    }

    /// <summary>The program that reloads nats-server names its configuration too, and may go on running.</summary>
    internal static bool IsServer(string program) =>
        program.Contains("nats-server", StringComparison.Ordinal) && !program.Contains("reloader", StringComparison.Ordinal);

    private static bool Uses(string process, LocalFiles files)
    {
        try
        {
            if (File.ReadAllText(Path.Combine(process, "cmdline")).Split('\0') is not [var program, .. var arguments]
                || !IsServer(Path.GetFileName(program)) || Path.GetFileName(process) == $"{Environment.ProcessId}")
            {
                return false;
            }

            // A process in a container has other files under the same paths.
            var (folder, root) = (LinkOf(Path.Combine(process, "cwd")), LinkOf(Path.Combine(process, "ns", "mnt")));
            var real = RealPathOf(files.Name);
            var open = Directory.EnumerateFileSystemEntries(Path.Combine(process, "fd")).Select(LinkOf);
            return root == LinkOf($"{Processes}/self/ns/mnt")
                && (open.Any(file => file.StartsWith(real + '/', StringComparison.Ordinal))
                    || (StoreOf(arguments, folder) is { } store && LocalFiles.Find(Path.GetFullPath(store, folder), files.NestedAccounts) is { } its
                        && RealPathOf(its.Name) == real));
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException or ArgumentException)
        {
            // The process has ended, or is another user's.
            return false;
        }
    }

    /// <summary>The full path of a directory that exists, without symbolic links.</summary>
    public static string RealPathOf(string path)
    {
        if (Path.GetDirectoryName(path) is not { } parent)
        {
            return path;
        }

        var within = new DirectoryInfo(Path.Combine(RealPathOf(parent), Path.GetFileName(path)));
        return within.ResolveLinkTarget(returnFinalTarget: true) is { } target
            ? RealPathOf(Path.TrimEndingDirectorySeparator(target.FullName))
            : within.FullName;
    }

    private static string LinkOf(string path) => new FileInfo(path).LinkTarget ?? string.Empty;

    /// <summary>The <c>store_dir</c> that a command line of nats-server names, itself or by its configuration file.</summary>
    private static string? StoreOf(string[] arguments, string folder)
    {
        var words = arguments.SelectMany(static argument => argument.StartsWith('-') ? argument.Split('=', 2) : [argument]).ToList();
        return ValueOf("sd", "store_dir") ?? (ValueOf("c", "config") is { } file
            ? ServerConfiguration.Load(["-c", Path.GetFullPath(file, folder)]).Options?.Gateway.JetStream.StoreDirectory
            : null);

        string? ValueOf(params string[] flags) => words.SkipWhile(word => !(word.StartsWith('-') && flags.Contains(word.TrimStart('-')))).ElementAtOrDefault(1);
    }
}
