using System.Net;
using Bayou.Gateway.Pages.Administration;

namespace Bayou.Silo.Administration;

/// <summary>Finds the server of this machine when none is named: at its monitoring port, or else at its client port.</summary>
internal sealed class LocalConnection(IAdminConnection monitoringPort, Func<IAdminConnection> openClientPort) : IAdminConnection
{
    private IAdminConnection? _clientPort;
    private bool _isFound;

    public string Address => Current.Address;

    public string? AdviceOnSilence => Current.AdviceOnSilence;

    public int? MaxRequestBytes => Current.MaxRequestBytes;

    private IAdminConnection Current => _clientPort ?? monitoringPort;

    public async Task<(HttpStatusCode Status, Stream Body)> SendAsync(Operation operation, string request, CancellationToken cancellation)
    {
        try
        {
            var answer = await Current.SendAsync(operation, request, cancellation);

            // A command that has begun with one server does not go on with another.
            _isFound = true;
            return answer;
        }
        catch (HttpRequestException exception) when (exception.HttpRequestError == HttpRequestError.ConnectionError && !_isFound && _clientPort is null)
        {
            // Without a connection nothing was sent, so a change cannot run twice.
            _clientPort = openClientPort();
        }

        try
        {
            return await _clientPort.SendAsync(operation, request, cancellation);
        }
        catch (HttpRequestException exception) when (exception.HttpRequestError == HttpRequestError.ConnectionError)
        {
            throw new HttpRequestException(
                HttpRequestError.ConnectionError, $"{exception.Message.TrimEnd('.')}. No server is at {monitoringPort.Address} either; name one with -s.");
        }
    }

    public void Dispose()
    {
        monitoringPort.Dispose();
        _clientPort?.Dispose();
    }
}
