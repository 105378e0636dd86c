namespace Bayou.Grains.Interfaces;

/// <summary>
/// Runs the pages and actions under <c>/bayou</c> for the clients of one gateway, whose id is the key. It stays on one server while it is in use, because the
/// portions of a restore must all go there.
/// </summary>
[Alias("Bayou.IPageGrain")]
public interface IPageGrain : IGrainWithStringKey
{
    /// <inheritdoc cref="IPageService.ReadAsync"/>
    [Alias("Read")]
    Task<AnswerPart?> ReadAsync(Guid answer, ClientRequest? request);
}

/// <summary>The pages and actions of this server, for requests that a gateway has admitted.</summary>
public interface IPageService
{
    /// <summary>Gives the next part of an answer; null if that takes some seconds more, and is to be asked for again.</summary>
    /// <param name="answer">Chosen by the caller, and the same for all parts.</param>
    /// <param name="request">Only in the first call.</param>
    Task<AnswerPart?> ReadAsync(Guid answer, ClientRequest? request);
}

/// <summary>A request for a page or an action that came over a NATS connection, and that its user may make.</summary>
/// <param name="Page">Its name, such as <c>streams.purge</c>.</param>
/// <param name="Caller">The user, as the log names it.</param>
/// <param name="IsAdministrator">Whether the user may know of all accounts.</param>
/// <param name="Text">The JSON of an action, or the query of a page with its question mark.</param>
[GenerateSerializer, Immutable, Alias("Bayou.ClientRequest")]
public sealed record ClientRequest(
    [property: Id(0)] string Page, [property: Id(1)] string Caller, [property: Id(2)] bool IsAdministrator, [property: Id(3)] string Text);

/// <summary>Bytes of an answer, with the status that HTTP would give. A failure is a last part with a status of its own.</summary>
[GenerateSerializer, Immutable, Alias("Bayou.AnswerPart")]
public sealed record AnswerPart([property: Id(0)] int Status, [property: Id(1)] byte[] Bytes, [property: Id(2)] bool IsLast);
