using System.Diagnostics.CodeAnalysis;
using System.Text;
using Bayou.Gateway.Protocol;
using Bayou.Grains.Interfaces.Identity;
using Microsoft.AspNetCore.Http;

namespace Bayou.Gateway.Pages.Administration;

/// <summary>Says who may call an operation at the client port.</summary>
/// <typeparam name="TRequest">The requests that the right fits. The compiler refuses a right of users for one that cannot be kept in an account.</typeparam>
internal interface IRight<in TRequest>
{
    /// <summary>Null if only administrators may.</summary>
    UserRight? Users { get; }
}

internal sealed class AdministratorRight : IRight<object>
{
    public UserRight? Users => null;
}

/// <summary>Lets users call an operation within their own accounts.</summary>
/// <param name="requests">
/// The requests to JetStream that a user with permissions must be allowed, in which <c>stream</c> and <c>consumer</c> stand for the names. Without any, such a
/// user is refused.
/// </param>
internal sealed class UserRight(IReadOnlyList<string> requests) : IRight<IAccountRequest>
{
    public IReadOnlyList<string> Requests => requests;

    UserRight IRight<IAccountRequest>.Users => this;

    /// <summary>Gives the request with its names in the user's account.</summary>
    /// <param name="request">The request as the user has sent it.</param>
    /// <param name="account">The user's account.</param>
    /// <param name="permissions">Null for a user without restrictions.</param>
    /// <exception cref="RequestRefusedException">The user may not make it.</exception>
    public IAccountRequest Admit(IAccountRequest request, UserAccount account, IPublishRights? permissions)
    {
        var confined = request.ConfineTo(account);
        if (permissions is null)
        {
            return confined;
        }

        if (requests.Count == 0)
        {
            throw Forbidden("A user with restricted permissions may not do this.");
        }

        // A stream for letters is named by a request of the user itself.
        if (request.NamesStreamForLetters)
        {
            throw Forbidden("A user with restricted permissions sets bayou.dead_letters with a client library, by $JS.API.CONSUMER.CREATE.");
        }

        foreach (var needed in requests)
        {
            var subject = "$JS.API." + string.Join('.', needed.Split('.').Select(token => token switch
            {
                "stream" => RequireName(account.Unqualify(request.Stream), token),
                "consumer" => RequireName(request.Consumer, token),
                _ => token,
            }));
            if (!permissions.AllowPublish(Encoding.UTF8.GetBytes(subject)))
            {
                throw Forbidden($"This needs the permission to publish to {subject}.");
            }
        }

        return confined;
    }

    private static string RequireName(string? name, string what) =>
        name is not null && JetStreamCalls.IsName(name) ? name : throw Forbidden($"A user with restricted permissions has to name one {what}.");

    private static RequestRefusedException Forbidden(string reason) => new(StatusCodes.Status403Forbidden, reason);
}

/// <summary>A request that can be kept within one account, so that users may make it.</summary>
internal interface IAccountRequest
{
    /// <summary>The stream for which a user's permissions are checked.</summary>
    string? Stream => null;

    /// <summary>The consumer for which a user's permissions are checked.</summary>
    string? Consumer => null;

    /// <summary>Whether the request may give a consumer a stream for dead letters.</summary>
    bool NamesStreamForLetters => false;

    /// <summary>A copy that reaches nothing outside the account.</summary>
    /// <exception cref="RequestRefusedException">The request names something in another account.</exception>
    IAccountRequest ConfineTo(UserAccount account);
}

/// <summary>The account of a user, who may write its streams and channels with or without <c>ACCOUNT/</c>.</summary>
internal sealed record UserAccount(string Name)
{
    /// <summary>The name with this account before it.</summary>
    [return: NotNullIfNotNull(nameof(name))]
    public string? Qualify(string? name) => name is null ? null : new ChannelKey(Name, Unqualify(name)).ToString();

    /// <summary>The name without this account.</summary>
    /// <exception cref="RequestRefusedException">The name is in another account.</exception>
    [return: NotNullIfNotNull(nameof(name))]
    public string? Unqualify(string? name)
    {
        if (name is null || ChannelKey.IsName(name))
        {
            return name;
        }

        var key = ChannelKey.Parse(name);
        return key.Account == Name
            ? key.Name
            : throw new RequestRefusedException(StatusCodes.Status403Forbidden, $"{name} is in another account than this user.");
    }
}
