using Bayou.Grains.Interfaces;

namespace Bayou.Gateway.Pages.Administration;

/// <summary>The pages and actions as NATS clients reach them, by names such as <c>streams.purge</c>: in this process, or at a server behind it.</summary>
internal interface IPages
{
    /// <summary>Null if there is no such page or action.</summary>
    EndpointKind? KindOf(string page);

    /// <summary>Runs a request. Its answer has at least one part, and a failure is the last.</summary>
    IAsyncEnumerable<AnswerPart> AnswerAsync(ClientRequest request);
}
