using System.Collections;
using System.Net;
using Bayou.Hosting.Configuration.Language;
using Bayou.Hosting.Configuration.Schema;
using Bayou.Records.Network;

namespace Bayou.Hosting.Configuration;

/// <summary>Files, variables and names that loading a configuration needs, so that a test can replace them.</summary>
internal sealed record ConfigurationEnvironment
{
    /// <summary>Environment variables.</summary>
    public IReadOnlyDictionary<string, string> Variables { get; init; } = new Dictionary<string, string>(StringComparer.Ordinal);

    /// <summary>The text of a file; throws <see cref="IOException"/> or <see cref="UnauthorizedAccessException"/>.</summary>
    public Func<string, string> ReadFile { get; init; } = path => throw new FileNotFoundException(null, path);

    /// <summary>Whether a file may exist. Finding out by reading it costs a hundredth of a second at start.</summary>
    public Func<string, bool> HasFile { get; init; } = static _ => true;

    /// <summary>Whether a directory exists.</summary>
    public Func<string, bool> HasDirectory { get; init; } = Directory.Exists;

    /// <summary>The address of a host name; null where it has none.</summary>
    public Func<string, IPAddress?> ResolveHost { get; init; } = _ => null;

    /// <summary>The database driver; null in a program without one, which refuses database settings.</summary>
    internal IDatabaseDriver? Databases { get; init; }

    /// <summary>Looks at the directories for <c>-t</c>, and returns all warnings; throws <see cref="IOException"/> if a start would fail there.</summary>
    internal Func<LoadResult, IReadOnlyList<string>> TestStore { get; init; } = static loaded => loaded.Warnings;

    /// <summary>The clock for a start, which an operator that has expired prevents; null for a reload or a command, which it does not.</summary>
    internal TimeProvider? StartClock { get; init; }

    /// <summary>This process's environment, its disk and its resolver.</summary>
    public static ConfigurationEnvironment OfProcess() => new()
    {
        Variables = Environment.GetEnvironmentVariables().Cast<DictionaryEntry>()
            .ToDictionary(pair => (string)pair.Key, pair => (string?)pair.Value ?? "", StringComparer.Ordinal),
        ReadFile = TextFile.Read,
        HasFile = File.Exists,
        ResolveHost = ResolveByDns,
    };

    internal ConfigReadContext ReadContext => new(name => Variables.GetValueOrDefault(name), ReadFile, SecretKeys.Contain);

    private static IPAddress? ResolveByDns(string host)
    {
        try
        {
            return SystemNetwork.Instance.Resolve(host).FirstOrDefault();
        }
        catch (System.Net.Sockets.SocketException)
        {
            return null;
        }
    }
}
