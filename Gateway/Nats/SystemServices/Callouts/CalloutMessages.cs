using System.Text;
using Bayou.Gateway.Accounts;
using Bayou.Gateway.Logins;
using Bayou.Gateway.Logins.Operators;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Settings;
using NATS.NKeys;

namespace Bayou.Gateway.SystemServices.Callouts;

/// <summary>Writes auth callout requests as nats-server does, and reads the answers. Both are signed, and encrypted if the service has a curve key.</summary>
internal sealed class CalloutMessages(
    AccountTable accounts, ServerIdentity identity, AdvertisedAddresses addresses, ReloadableSettings settings, TimeProvider time)
{
    private readonly Lazy<KeyPair> _curve = new(static () => ServerIdentity.NewKey(PrefixByte.Curve));

    /// <summary>Headers of a request; empty if the request is not encrypted.</summary>
    public byte[] HeadersOf(CalloutQuestion question) =>
        question.EncryptionKey is null ? [] : Encoding.ASCII.GetBytes($"NATS/1.0\r\nNats-Server-Xkey: {_curve.Value.GetPublicKey()}\r\n\r\n");

    /// <summary>Writes the request for a question.</summary>
    /// <param name="question">The question.</param>
    /// <param name="client">The client that wants to log in.</param>
    /// <param name="user">Key that the user in the answer must have. It is new for each request, so that no answer can be replayed.</param>
    /// <exception cref="NKeysException">The request cannot be encrypted.</exception>
    public byte[] Write(CalloutQuestion question, ILoginConnection client, string user)
    {
        var now = time.GetUtcNow().ToUnixTimeSeconds();
        var jwt = new Jwt<CalloutRequestClaims>
        {
            Id = ServerIdentity.NewName(),
            Audience = CalloutRequestClaims.Audience,
            Subject = question.Issuer,
            IssuedAt = now,
            Expires = now + (long)settings.Options.AuthTimeout.TotalSeconds,
            Claims = new CalloutRequestClaims
            {
                UserNkey = user,
                ServerId = new ServerClaims
                {
                    Name = identity.Name,
                    Host = addresses.Client.Host,
                    Id = identity.Id,
                    Version = ServerIdentity.NatsVersion,
                    Cluster = accounts.ClusterName,
                    Tags = settings.Options.Tags is [_, ..] tags ? tags : null,
                    Xkey = question.EncryptionKey is null ? null : _curve.Value.GetPublicKey(),
                },
                ClientInfo = Describe(client, question.Client),
                ConnectOpts = CredentialClaims.Of(question.Client),
                ClientTls = DescribeEncryption(client),
            },
        };
        var text = Encoding.ASCII.GetBytes(JwtWriter.Sign(jwt, identity.Key!));
        return question.EncryptionKey is { } receiver ? _curve.Value.Seal(text, receiver) : text;
    }

    /// <summary>Reads an answer.</summary>
    /// <param name="question">The question.</param>
    /// <param name="user">Key that the user must have.</param>
    /// <param name="reply">The answer.</param>
    /// <exception cref="NKeysException">The reply cannot be decrypted, as when it was encrypted with a key other than the service's.</exception>
    public CalloutAnswer Read(CalloutQuestion question, string user, byte[] reply)
    {
        if (reply.Length == 0)
        {
            return new CalloutAnswer(question, User: null, "no reason supplied");
        }

        // An encrypted question may be answered in the clear.
        var isEncrypted = question.EncryptionKey is not null && !reply.AsSpan().StartsWith("eyJ"u8);
        var text = Encoding.UTF8.GetString(isEncrypted ? _curve.Value.Open(reply, question.EncryptionKey!) : reply);
        Jwt<UserClaims>? found = null;
        var problem = JwtReader.Read<CalloutResponseClaims>(text, out var response)
            ?? Check(response!, user, question.Account)
            ?? JwtReader.Read(response!.Claims.Jwt, out found)
            ?? (found!.Subject == user ? null : "auth callout response has another user than the expected one");
        return problem is null
            ? new CalloutAnswer(question, found) { Signer = response!.Issuer }
            : new CalloutAnswer(question, User: null, problem);
    }

    private string? Check(Jwt<CalloutResponseClaims> response, string user, string account) =>
        response.CheckTime(time.GetUtcNow().ToUnixTimeSeconds())
        ?? (response.Subject != user ? "auth callout response is not for expected user"
            : response.Audience != identity.Id ? "auth callout response is not for server"
            : settings.Options.Operator.IsUsed && response.Claims.IssuerAccount is [_, ..] named && named != account
                ? $"auth callout response issuer account {GoQuote.Quote(Encoding.UTF8.GetBytes(named))} is not the callout account"
            : response.Claims.Error.Length > 0 ? $"auth callout service returned an error: {GoQuote.Quote(Encoding.UTF8.GetBytes(response.Claims.Error))}"
            : null);

    private ClientClaims Describe(ILoginConnection client, ConnectOptions connect)
    {
        // Without an operator the server has not validated the client's JWT, so it is not decoded.
        Jwt<UserClaims>? user = null;
        if (settings.Options.Operator.IsUsed)
        {
            JwtReader.Decode(connect.Jwt ?? "", out user);
        }

        var isNameless = string.IsNullOrEmpty(connect.Login);
        return new ClientClaims
        {
            Host = client.RemoteEndPoint?.Address.ToString(),
            Id = client.Id.Value,
            User = !isNameless ? connect.Login : user?.Subject ?? (string.IsNullOrEmpty(connect.AuthToken) ? null : "[REDACTED]"),
            Name = connect.Name,
            Tags = user?.Claims.Tags,
            Kind = connect.IsLeaf ? "Leafnode" : "Client",
            NameTag = user?.Name,
            Type = client.Options.ClientType,
            MqttId = client.Options.MqttClient,
            Nonce = string.IsNullOrEmpty(connect.Signature) ? null : client.Transport.Nonce,
        };
    }

    private EncryptionClaims? DescribeEncryption(ILoginConnection client)
    {
        if (client.Transport.Encryption is not { } encryption)
        {
            return null;
        }

        var tls = settings.Now.FindTls(client.Options);
        var chain = client.Transport.PeerCertificate is { } certificate ? tls?.FindChain(certificate) : null;
        return new EncryptionClaims
        {
            Version = encryption.VersionText,
            Cipher = encryption.CipherSuite?.ToString(),
            Certs = chain is null && client.Transport.PeerCertificate is { } unproved ? [unproved.ExportCertificatePem()] : null,
            VerifiedChains = chain is null ? null : [chain],
        };
    }
}
