using System.Net;
using Bayou.Gateway.Logins.Operators;
using Bayou.Gateway.Settings;
using Bayou.Gateway.Transports.Tls;
using Bayou.Records.Network;

namespace Bayou.Gateway.SystemServices.Claims;

/// <summary>An HTTP server that has accounts, each as a JWT under its public key (<c>resolver: URL(…)</c>).</summary>
internal sealed class HttpAccounts : IAccountLookup, IDisposable
{
    private static readonly TimeSpan TimeLimit = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan MaxTimeout = TimeSpan.FromMinutes(1);

    private readonly AccountStore _store;
    private readonly INetwork _network;
    private readonly Lock _gate = new();
    private TlsOptions _tls;
    private HttpClient _http;

    /// <param name="store">Has the current base URL, to which the public key of an account is appended, and the TLS settings.</param>
    /// <param name="network">Opens the connections.</param>
    /// <exception cref="InvalidDataException">A certificate cannot be read; the message is for an operator.</exception>
    public HttpAccounts(AccountStore store, INetwork network)
    {
        (_store, _network, _tls) = (store, network, store.Options.UrlTls);
        _http = Open(_tls);
    }

    public bool IsOpen => true;

    private string Url => _store.Accounts.Url!.EndsWith('/') ? _store.Accounts.Url : _store.Accounts.Url + "/";

    public async Task<string> FindAsync(string account)
    {
        try
        {
            return await FindClient().GetStringAsync(new Uri(Url + account));
        }
        catch (Exception e) when (e is HttpRequestException or OperationCanceledException or InvalidDataException or ObjectDisposedException)
        {
            throw new IOException(e is OperationCanceledException ? "there was no answer in time" : e.Message, e);
        }
    }

    public void Dispose() => _http.Dispose();

    /// <summary>The client for the settings of the last reload, which may name another server or have new certificates in the same files.</summary>
    private HttpClient FindClient()
    {
        lock (_gate)
        {
            if (_store.Options.UrlTls is var tls && !ReferenceEquals(tls, _tls))
            {
                using var former = Interlocked.Exchange(ref _http, Open(tls));
                _tls = tls;
            }

            return _http;
        }
    }

    private HttpClient Open(TlsOptions tls)
    {
        var toConnect = tls.Timeout < MaxTimeout ? tls.Timeout : MaxTimeout;
        return new HttpClient(new SocketsHttpHandler
        {
            ConnectTimeout = toConnect,
            ConnectCallback = async (call, cancellation) =>
                (await _network.ConnectAsync(call.DnsEndPoint, default, cancellation)).OpenStream(ownsSocket: true),
            AutomaticDecompression = DecompressionMethods.All,
            SslOptions = new TlsHandshake(tls).Call(new Uri(Url).IdnHost),
        })
        {
            Timeout = toConnect > TimeLimit ? toConnect : TimeLimit, MaxResponseContentBufferSize = JwtReader.MaxLength,
        };
    }
}
