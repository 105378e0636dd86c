using System.Net;
using Bayou.Gateway.Pages.Administration;

namespace Bayou.Silo.Administration;

/// <summary>Carries requests to one of the two ports at which a server offers its operations.</summary>
internal interface IAdminConnection : IDisposable
{
    /// <summary>The server's address, without a login.</summary>
    string Address { get; }

    /// <summary>A hint for the user when no answer comes; null if there is none.</summary>
    string? AdviceOnSilence { get; }

    /// <summary>The longest request that the server has said it takes; null if it has said nothing.</summary>
    int? MaxRequestBytes => null;

    /// <summary>Completes when the answer begins. The caller reads its body, and disposes of it.</summary>
    /// <exception cref="HttpRequestException">No server answers, or one that is not Bayou.</exception>
    Task<(HttpStatusCode Status, Stream Body)> SendAsync(Operation operation, string request, CancellationToken cancellation);
}
