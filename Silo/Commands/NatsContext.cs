using System.Text.Json;
using System.Text.Json.Serialization;
using Bayou.Import.RunningServer;
using NATS.Client.Core;

namespace Bayou.Silo.Commands;

/// <summary>A server and its login, as <c>nats context add</c> has saved them.</summary>
internal sealed partial record NatsContext
{
    public string? Url { get; init; }

    public string? User { get; init; }

    public string? Password { get; init; }

    public string? Token { get; init; }

    public string? Creds { get; init; }

    public string? Nkey { get; init; }

    public string? Cert { get; init; }

    public string? Key { get; init; }

    public string? Ca { get; init; }

    public string? InboxPrefix { get; init; }

    public bool TlsFirst { get; init; }

    public string? JetstreamDomain { get; init; }

    public string? JetstreamApiPrefix { get; init; }

    /// <summary>The folder of the <c>nats</c> command, which is the same on all systems.</summary>
    public static string Folder => Path.Combine(Given(Environment.GetEnvironmentVariable("XDG_CONFIG_HOME")) ?? Path.Combine(Home, ".config"), "nats");

    private static string Home => Environment.GetFolderPath(Environment.SpecialFolder.UserProfile);

    /// <summary>Reads a context or, without a name, the selected one; an empty context if none is selected.</summary>
    /// <exception cref="IOException">There is no such context, or it cannot be read.</exception>
    public static NatsContext Read(string folder, string? name)
    {
        var selection = Path.Combine(folder, "context.txt");
        if ((name ?? (File.Exists(selection) ? Given(File.ReadAllText(selection).Trim()) : null)) is not { } wanted)
        {
            return new NatsContext();
        }

        var path = Path.Combine(folder, "context", wanted + ".json");
        try
        {
            return JsonSerializer.Deserialize(File.ReadAllText(path), ContextJson.Default.NatsContext) ?? new NatsContext();
        }
        catch (Exception exception) when (exception is FileNotFoundException or DirectoryNotFoundException)
        {
            throw new IOException($"There is no context {wanted}: {path} is missing.", exception);
        }
        catch (JsonException exception)
        {
            throw new IOException($"Context {wanted} cannot be read: {path} is no JSON of a context, at line {exception.LineNumber + 1}.", exception);
        }
    }

    /// <summary>The <c>nats</c> command saves an empty text for what is not set.</summary>
    public static string? Given(string? text) => string.IsNullOrEmpty(text) ? null : text;

    /// <summary>A file's path with <c>~</c> replaced; null for none.</summary>
    /// <exception cref="IOException">There is no such file.</exception>
    public static string? Find(string? file) => Given(file) is not { } given ? null
        : (given is ['~', '/' or '\\', .. var rest] ? Path.Combine(Home, rest) : given) is var path && File.Exists(path) ? path
        : throw new IOException($"There is no file {path}.");

    /// <summary>The login, where the address has none. The <c>nats</c> command takes a user without a password for a token.</summary>
    /// <exception cref="IOException">A file is missing, or has no seed.</exception>
    public NatsAuthOpts ToLogin() => new NatsAuthOpts
    {
        Username = Given(Password) is null ? null : Given(User),
        Password = Given(Password),
        Token = Given(Token) ?? (Given(Password) is null ? Given(User) : null),
        CredsFile = Find(Creds),
    }.WithKeyOf(Find(Nkey));

    [JsonSourceGenerationOptions(GenerationMode = JsonSourceGenerationMode.Metadata, PropertyNamingPolicy = JsonKnownNamingPolicy.SnakeCaseLower)]
    [JsonSerializable(typeof(NatsContext))]
    private sealed partial class ContextJson : JsonSerializerContext;
}
