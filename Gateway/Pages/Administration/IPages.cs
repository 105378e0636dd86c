using Bayou.Grains.Interfaces;

namespace Bayou.Gateway.Pages.Administration;

/// <summary>Runs the operations for NATS clients: in this process, or at a server behind it.</summary>
internal interface IPages
{
    /// <summary>Runs a request. Its answer has at least one part, and a failure is the last.</summary>
    IAsyncEnumerable<AnswerPart> AnswerAsync(AdmittedRequest request);
}
