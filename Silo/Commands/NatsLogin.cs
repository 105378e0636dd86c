using System.CommandLine;
using System.Net.Security;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using NATS.Client.Core;

namespace Bayou.Silo.Commands;

/// <summary>Finds the server and the login as the <c>nats</c> command does: in options, then in the environment, then in a context.</summary>
internal sealed class NatsLogin
{
    public const string DefaultUrl = "nats://127.0.0.1:4222";

    private const string UrlVariable = "NATS_URL";
    private const string ContextVariable = "NATS_CONTEXT";

    private static readonly TimeSpan ReconnectWait = TimeSpan.FromMilliseconds(250);

    /// <summary>Connect timeout; long, since a busy server may be slow to greet.</summary>
    private static readonly TimeSpan ConnectTimeout = TimeSpan.FromSeconds(10);

    private readonly Option<string?> _certificate = new("--tlscert") { Description = "Certificate of this client, PEM", HelpName = "file" };
    private readonly Option<string?> _key = new("--tlskey") { Description = "Its private key, PEM", HelpName = "file" };
    private readonly Option<string?> _authorities = new("--tlscacert", "--tlsca") { Description = "Root certificates of the server, PEM", HelpName = "file" };
    private readonly Option<string?> _credentials = new("--creds") { Description = "A user's JWT and key, as nsc writes them", HelpName = "file" };
    private readonly Option<string?> _context = new("--context")
    {
        Description = "A context of the nats command. Default: NATS_CONTEXT in the environment, then the selected one, unless a server is named",
        HelpName = "name",
    };
    private readonly Option<string?> _user = new("--user") { Description = "User name, or a token", HelpName = "name" };
    private readonly Option<string?> _password = new("--password") { Description = "Its password", HelpName = "text" };
    private readonly Option<string?> _seed = new("--nkey") { Description = "Seed of a user's key", HelpName = "file" };

    public IReadOnlyList<Option<string?>> Options => [_context, _credentials, _user, _password, _seed, _certificate, _key, _authorities];

    /// <summary>Whether the user has chosen a server or a login in one of the ways of the <c>nats</c> command.</summary>
    public bool IsChosen(ParseResult parse) => Options.Any(option => parse.GetValue(option) is not null)
        || (Variable(UrlVariable) ?? Variable(ContextVariable)) is not null
        || NatsContext.Read(NatsContext.Folder, name: null) != new NatsContext();

    /// <summary>The server in the environment; null if there is none, or the command line names a context.</summary>
    public string? FindUrl(ParseResult parse) => parse.GetValue(_context) is null ? Variable(UrlVariable) : null;

    /// <summary>Gives the options of a connection to the server that <paramref name="named"/> names, or to the usual one.</summary>
    /// <exception cref="IOException">A context or a file cannot be read.</exception>
    /// <exception cref="FormatException">The address is none.</exception>
    public NatsOpts Read(ParseResult parse, string? named, TimeSpan? timeout)
    {
        // The login of the selected context is not sent to another server that the user has named.
        var contextName = parse.GetValue(_context) ?? Variable(ContextVariable);
        named ??= FindUrl(parse);
        var context = named is null || contextName is not null ? NatsContext.Read(NatsContext.Folder, contextName) : new NatsContext();
        if ((NatsContext.Given(context.JetstreamDomain) ?? NatsContext.Given(context.JetstreamApiPrefix)) is { } other)
        {
            // Otherwise, on a leaf, the command would read or delete local streams that have the same names.
            throw new IOException(
                $"The context asks for the JetStream at {other}, and bayou works only with that of the server it connects to. "
                + "Use a context without jetstream_domain and jetstream_api_prefix, or name a server with -s and no context.");
        }

        var url = named ?? NatsContext.Given(context.Url) ?? DefaultUrl;
        var servers = ServerUrls.Parse(url) ?? throw new FormatException(ServerUrls.IsMonitoringPort(url)
            ? $"This command needs the client port, such as {DefaultUrl}, and not the monitoring port."
            : $"\"{url[(url.LastIndexOf('@') + 1)..]}\" is no address such as {DefaultUrl}.");
        var authorities = NatsContext.Find(parse.GetValue(_authorities) ?? Variable("NATS_CA") ?? context.Ca);
        return new NatsOpts
        {
            Url = servers.Addresses,
            Name = "bayou",
            AuthOpts = NatsContext.Find(parse.GetValue(_credentials) ?? Variable("NATS_CREDS")) is { } file ? servers.Login with { CredsFile = file }
                : servers.Login.IsAnonymous ? (ReadUser(parse) ?? context).ToLogin()
                : servers.Login,
            TlsOpts = new NatsTlsOpts
            {
                CertFile = NatsContext.Find(parse.GetValue(_certificate) ?? Variable("NATS_CERT") ?? context.Cert),
                KeyFile = NatsContext.Find(parse.GetValue(_key) ?? Variable("NATS_KEY") ?? context.Key),
                CaFile = authorities,
                ConfigureClientAuthentication = authorities is null ? null : handshake => ExplainRefusals(handshake, authorities),
                Mode = context.TlsFirst ? TlsMode.Implicit : TlsMode.Auto,
            },
            InboxPrefix = NatsContext.Given(context.InboxPrefix) ?? NatsOpts.Default.InboxPrefix,
            ConnectTimeout = timeout ?? ConnectTimeout,
            RequestTimeout = timeout ?? NatsOpts.Default.RequestTimeout,
            HeaderEncoding = Encoding.UTF8,
            ReconnectWaitMin = ReconnectWait,
        };
    }

    /// <summary>Why a connection failed. .NET names an unknown authority only by the state of the certificate's chain.</summary>
    public static string Explain(Exception failure) => failure.GetBaseException() switch
    {
        AuthenticationException { Message: var text } when text.Contains(nameof(X509ChainStatusFlags.PartialChain), StringComparison.Ordinal)
            || text.Contains(nameof(X509ChainStatusFlags.UntrustedRoot), StringComparison.Ordinal) =>
            "the server's certificate is signed by an authority that this machine does not know. Name that authority's file with --tlscacert",
        var cause => cause.Message,
    };

    private static string? Variable(string name) => NatsContext.Given(Environment.GetEnvironmentVariable(name));

    /// <summary>With a file of authorities the client library judges certificates itself, and gives no reason for a refusal. Its verdict stays.</summary>
    private static ValueTask ExplainRefusals(SslClientAuthenticationOptions handshake, string authorities)
    {
        if (handshake.RemoteCertificateValidationCallback is { } accepts)
        {
            handshake.RemoteCertificateValidationCallback = (sender, certificate, chain, errors) => accepts(sender, certificate, chain, errors)
                ? true
                : throw new AuthenticationException(
                    certificate is not X509Certificate2 given ? "the server sent no certificate"
                    : errors.HasFlag(SslPolicyErrors.RemoteCertificateNameMismatch) ? $"the certificate \"{given.Subject}\" is not for {handshake.TargetHost}"
                    : chain?.ChainStatus.Any(static one => one.Status.HasFlag(X509ChainStatusFlags.NotTimeValid)) == true
                        ? $"the certificate \"{given.Subject}\" or its authority has expired, or is not valid yet"
                    : $"the certificate \"{given.Subject}\" is signed by \"{given.Issuer}\", and no authority in {authorities} vouches for it");
        }

        return ValueTask.CompletedTask;
    }

    /// <summary>The login in options or variables; null if they have none. A user without a password is a token.</summary>
    private NatsContext? ReadUser(ParseResult parse) =>
        (parse.GetValue(_user) ?? Variable("NATS_USER"), parse.GetValue(_password) ?? Variable("NATS_PASSWORD")) switch
        {
            ({ } user, { } password) => new NatsContext { User = user, Password = password },
            ({ } token, null) => new NatsContext { Token = token },
            _ when (parse.GetValue(_seed) ?? Variable("NATS_NKEY")) is { } seed => new NatsContext { Nkey = seed },
            _ => Variable("NATS_TOKEN") is { } token ? new NatsContext { Token = token } : null,
        };
}
