using System.Text;
using Bayou.Gateway.Protocol;
using Bayou.Grains.Interfaces.Administration;

namespace Bayou.Gateway.Pages.Administration;

/// <summary>The answer to an operation, for either port: JSON, or else a download.</summary>
/// <param name="Status">The status of HTTP, which the client port puts into a header.</param>
/// <param name="Json">Empty for a download.</param>
/// <param name="Download">Null for JSON.</param>
internal sealed record Answer(int Status, byte[] Json, Download? Download = null)
{
    /// <exception cref="NotSupportedException">The content's type is not listed at <see cref="AnswerJson"/>.</exception>
    public static Answer Of(int status, object content) =>
        new(status, Encoding.UTF8.GetBytes(ReportJson.Indent(content, AnswerJson.Default.Options.GetTypeInfo(content.GetType())) + "\n"));

    public static Answer Failure(int status, string reason, IReadOnlyList<string>? allowed = null) => Of(status, ActionReport.Failed(reason, allowed ?? []));
}

/// <summary>Bytes that may be read from the cluster while they are sent. If that fails, the answer is broken off, so that it is not taken for whole.</summary>
/// <param name="WriteAsync">Writes the bytes to the given stream.</param>
/// <param name="Length">Null if it is not known in advance.</param>
/// <param name="FileName">The name under which a browser saves them.</param>
internal sealed record Download(Func<Stream, CancellationToken, Task> WriteAsync, long? Length = null, string? FileName = null)
{
    public static Download Of(ReadOnlyMemory<byte> bytes, string? fileName = null) =>
        new((target, cancellation) => target.WriteAsync(bytes, cancellation).AsTask(), bytes.Length, fileName);
}

/// <summary>Ends a request before its operation runs: the caller has no right to it, or it cannot be read.</summary>
internal sealed class RequestRefusedException(int status, string message, IReadOnlyList<string>? allowed = null) : Exception(message)
{
    public Answer Answer => Answer.Failure(status, Message, allowed);
}

/// <summary>Ends an operation that cannot go on, with a sentence for the operator.</summary>
internal sealed class AdminRefusedException(AdminOutcome outcome, string message, params IReadOnlyList<string> allowed) : Exception(message)
{
    public AdminResult Result => new() { Outcome = outcome, Message = Message, Allowed = allowed };

    public static AdminRefusedException Invalid(string message, params IReadOnlyList<string> allowed) => new(AdminOutcome.Incomplete, message, allowed);

    /// <summary>For a property of an action that is needed only in some cases. One that is always needed is marked as <c>required</c> instead.</summary>
    public static AdminRefusedException Lacks(string property) => Invalid($"The request lacks {property}.", property);

    public static AdminRefusedException NotFound(string message) => new(AdminOutcome.NotFound, message);
}
