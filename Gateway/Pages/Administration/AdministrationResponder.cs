using Bayou.Gateway.Protocol;
using Bayou.Gateway.Settings;
using Bayou.Grains.Interfaces;
using Bayou.Grains.Interfaces.Administration;
using Bayou.Grains.Interfaces.Identity;
using Bayou.Grains.Shared.Calls;
using Bayou.Records.Retries;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace Bayou.Gateway.Pages.Administration;

/// <summary>A request that its port has read and admitted.</summary>
/// <param name="Operation">The operation that it is for.</param>
/// <param name="Request">An instance of the operation's request type.</param>
/// <param name="Caller">Names the caller for the log. Called only for a change, since over HTTP it checks a password.</param>
/// <param name="IsAdministrator">Whether the caller may know of all accounts.</param>
internal sealed record AdmittedRequest(Operation Operation, object Request, Func<string> Caller, bool IsAdministrator);

/// <summary>Runs the operations for both ports, logs changes, and turns results and failures into answers.</summary>
internal sealed partial class AdministrationResponder(
    IServiceProvider services, IClusterAdministration cluster, ServerIdentity identity, StreamingOptions options, TimeProvider time,
    ILogger<AdministrationResponder> logger)
{
    private readonly Dictionary<Type, object> _owners = Operations.All.Select(static operation => operation.Handler.Owner).Distinct()
        .ToDictionary(static type => type, type => ActivatorUtilities.CreateInstance(services, type));

    /// <summary>Whether an exception means that a part of the cluster, or the caller, is out of reach.</summary>
    public static bool IsOutOfReach(Exception exception) => exception.IsFailedCall() || exception is IOException or OperationCanceledException;

    public Task<Answer> AnswerAsync(AdmittedRequest admitted) => admitted.Request is ActionBody body ? ActAsync(admitted, body.DryRun) : ReadAsync(admitted);

    public Answer Unreadable(Exception exception) => Answer.Failure(
        StatusCodes.Status503ServiceUnavailable,
        WithCause($"Not to be read now: {(exception is TimeoutException ? "No answer in time." : exception.Message)}"));

    private static int StatusOf(AdminOutcome outcome) => outcome switch
    {
        AdminOutcome.Done or AdminOutcome.Unchanged => StatusCodes.Status200OK,
        AdminOutcome.Incomplete => StatusCodes.Status400BadRequest,
        AdminOutcome.NotFound => StatusCodes.Status404NotFound,
        AdminOutcome.Refused => StatusCodes.Status409Conflict,
        _ => StatusCodes.Status503ServiceUnavailable,
    };

    private async Task<object> RunAsync(AdmittedRequest admitted)
    {
        var handler = admitted.Operation.Handler;
        using var deadline = Operations.IsLong(admitted.Operation) ? null : RequestDeadline.BeginRequest(cluster.HasPeers, options.RequestTimeout, time);
        return await handler.RunAsync(_owners[handler.Owner], admitted.Request);
    }

    private async Task<Answer> ReadAsync(AdmittedRequest admitted)
    {
        try
        {
            var result = await RunAsync(admitted);
            return result is Report report
                ? Answer.Of(StatusCodes.Status200OK, report with { ServerId = identity.Id, Now = GoFormat.Time(time.GetUtcNow()) })
                : new Answer(StatusCodes.Status200OK, Json: [], (Download)result);
        }
        catch (AdminRefusedException refusal)
        {
            return Answer.Failure(StatusOf(refusal.Result.Outcome), await SuggestAsync(admitted, refusal.Result), refusal.Result.Allowed);
        }
        catch (Exception exception) when (IsOutOfReach(exception))
        {
            return Unreadable(exception);
        }
    }

    private async Task<Answer> ActAsync(AdmittedRequest admitted, bool isDryRun)
    {
        var result = await TryActAsync(admitted);
        if (result.Outcome == AdminOutcome.Unavailable)
        {
            result = result with { Message = WithCause(result.Message) };
        }

        // A change that failed or was refused may be done in part, so it is logged too.
        if (!isDryRun && result.Outcome is AdminOutcome.Done or AdminOutcome.Unavailable or AdminOutcome.Refused)
        {
            var said = string.Join(' ', [result.Message, .. result.Warnings]);
            var (caller, line) = (admitted.Caller(), string.Concat(said.Select(static letter => char.IsControl(letter) ? ' ' : letter)));
            LogChange(caller, admitted.Operation.Name, line);
        }

        // Names that are similar to a missing one may be those of other accounts.
        if (!admitted.IsAdministrator && result.Outcome == AdminOutcome.NotFound)
        {
            result = result with { Allowed = [] };
        }

        return Answer.Of(StatusOf(result.Outcome), ActionReport.Of(result, isDryRun));
    }

    private async Task<AdminResult> TryActAsync(AdmittedRequest admitted)
    {
        try
        {
            return (AdminResult)await RunAsync(admitted);
        }
        catch (AdminRefusedException refusal)
        {
            return refusal.Result with { Message = await SuggestAsync(admitted, refusal.Result) };
        }
        catch (Exception exception) when (IsOutOfReach(exception))
        {
            return new AdminResult { Outcome = AdminOutcome.Unavailable, Message = $"The result is unknown: {exception.Message}" };
        }
    }

    /// <summary>The text of a refusal, with the streams that may be meant by a name that lacks its account. Only administrators may know of those.</summary>
    private async Task<string> SuggestAsync(AdmittedRequest admitted, AdminResult refusal)
    {
        var name = admitted.Request switch
        {
            StreamRequest request => request.Stream,
            ResendRequest request => request.Stream,
            StreamQuery query => query.Stream,
            ConsumerQuery query => query.Stream,
            DeadLettersQuery query => query.Stream,
            MessagesQuery query => query.Stream,
            _ => null,
        };
        return admitted.IsAdministrator && refusal.Outcome is AdminOutcome.NotFound or AdminOutcome.Refused && name is not null && ChannelKey.IsName(name)
            && await services.GetRequiredService<IChannelAdministration>().TryCountAsync(time) is { } census
                ? refusal.Message + ChannelKey.Suggest(name, census.Channels.Select(static channel => channel.Stream))
                : refusal.Message;
    }

    /// <summary>
    /// Prefixes an error with the servers that are down, the usual cause. Keeps only its first line, since Orleans may include a stack trace.
    /// </summary>
    private string WithCause(string message) => (cluster.Absent is { } absent ? $"{absent}. " : "") + message.Split('\r', '\n')[0];

    [LoggerMessage(3502, LogLevel.Information, "{Caller} ran {Action}: {Result}")]
    private partial void LogChange(string caller, string action, string result);
}
