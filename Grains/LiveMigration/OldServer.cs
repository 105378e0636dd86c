using System.Text;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Interfaces.Streams;
using Bayou.Import;
using Bayou.Import.RunningServer;

namespace Bayou.Grains.LiveMigration;

/// <summary>The server whose streams are copied: makes connections to it, one account at a time.</summary>
public sealed class OldServer(StreamingOptions streaming, IRemoteStreams? remote = null)
{
    /// <summary>The accounts whose streams are copied; none if the configuration does not ask for that.</summary>
    internal string[] Accounts { get; } = streaming.Mirror is not { CopiesStreams: true } mirror ? []
        : mirror.Accounts.Count == 0 ? [ChannelKey.Global]
        : [.. mirror.Accounts.Keys.Order(StringComparer.Ordinal)];

    /// <summary>Whether an exception says that the other server cannot be read now.</summary>
    internal static bool IsTrouble(Exception exception) => exception is SourceException or IOException or UnauthorizedAccessException;

    /// <summary>Connects to the first of the servers that takes the account's login.</summary>
    internal async Task<OldConnection> ConnectAsync(string account, CancellationToken end)
    {
        var (options, login) = (streaming.Mirror!, streaming.Mirror!.Accounts.GetValueOrDefault(account) ?? new MirrorLogin());
        var security = new LinkSecurity
        {
            User = login.User,
            Password = login.Password,
            Token = login.Token,
            CredentialsFile = login.CredentialsFile,
            KeySeedFile = login.KeySeedFile,
            CertificateFile = login.CertificateFile,
            KeyFile = login.KeyFile,
            CaFile = options.CaFile,
        };
        for (var i = 0; ; i++)
        {
            try
            {
                var link = await NatsLink.ConnectAsync(options.Servers[i], end, security);
                return new OldConnection(link, remote!.OpenOld(account, new LinkConnection(link)));
            }
            catch (SourceException) when (i < options.Servers.Count - 1)
            {
                // The next server gets its turn, and the last one's failure is reported.
            }
        }
    }

    private sealed class LinkConnection(NatsLink link) : IRemoteConnection
    {
        public Task<IAsyncDisposable> SubscribeAsync(string subject, Action<ReceivedMessage> handler) => link.ListenAsync(
            subject, (shown, replyTo, headers, payload) => handler(new(Encoding.UTF8.GetBytes(shown), Encoding.UTF8.GetBytes(replyTo), headers, payload)));

        public async Task<bool> PublishAsync(string subject, string? replyTo, byte[] payload, params (string Name, string Value)[] headers)
        {
            await link.PublishAsync(subject, replyTo, payload, headers);
            return true;
        }
    }
}

/// <summary>A connection to the old server in one account. It is not used again after a failure.</summary>
internal sealed class OldConnection(NatsLink link, IOldAccount account) : IAsyncDisposable
{
    public IOldAccount Account => account;

    public async ValueTask DisposeAsync()
    {
        await account.DisposeAsync();
        await link.DisposeAsync();
    }
}
