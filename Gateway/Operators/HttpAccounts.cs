using System.Net;
using Bayou.Gateway.Tls;

namespace Bayou.Gateway.Operators;

/// <summary>An HTTP server that has accounts, each as a JWT under its public key (<c>resolver: URL(…)</c>).</summary>
internal sealed class HttpAccounts : IAccountLookup, IDisposable
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan MaxPatience = TimeSpan.FromMinutes(1);

    private readonly string _url;
    private readonly HttpClient _http;

    /// <param name="url">The base URL, to which the public key of an account is appended.</param>
    /// <param name="options">Supplies the TLS settings.</param>
    /// <exception cref="InvalidDataException">A certificate cannot be read; the message is for an operator.</exception>
    public HttpAccounts(string url, OperatorOptions options)
    {
        _url = url.EndsWith('/') ? url : url + "/";
        var toConnect = options.UrlTls.Timeout < MaxPatience ? options.UrlTls.Timeout : MaxPatience;
        _http = new HttpClient(new SocketsHttpHandler
        {
            ConnectTimeout = toConnect,
            AutomaticDecompression = DecompressionMethods.All,
            SslOptions = new TlsHandshake(options.UrlTls).Call(new Uri(_url).IdnHost),
        })
        {
            Timeout = toConnect > Patience ? toConnect : Patience, MaxResponseContentBufferSize = JwtReader.MaxLength,
        };
    }

    public bool IsOpen => true;

    public async Task<string> FindAsync(string account)
    {
        try
        {
            return await _http.GetStringAsync(new Uri(_url + account));
        }
        catch (Exception e) when (e is HttpRequestException or OperationCanceledException)
        {
            throw new IOException(e is OperationCanceledException ? "there was no answer in time" : e.Message, e);
        }
    }

    public void Dispose() => _http.Dispose();
}
