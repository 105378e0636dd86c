using System.Text;
using System.Text.RegularExpressions;
using Bayou.Gateway.Protocol;

namespace Bayou.Gateway.Logins.Operators;

/// <summary>
/// Expands the permissions that a signing key gives to all its users. Placeholders such as <c>{{name()}}</c> and <c>{{tag(team)}}</c> are filled in from the
/// user's or the account's JWT.
/// </summary>
internal sealed partial class PermissionTemplate(Jwt<UserClaims> user, Jwt<AccountClaims> account)
{
    /// <summary>Maximum number of subjects in one list. A tag with several values expands an entry into several subjects.</summary>
    private const int MaxCount = 4096;

    private static readonly string[] Everything = [">"];

    /// <summary>Builds the user's permissions; null if a placeholder is unknown, or a denied subject cannot be expanded.</summary>
    public RightsClaims? Apply(RightsClaims template) => Apply(template.Pub) is { } publish && Apply(template.Sub) is { } subscribe
        ? template with { Pub = publish, Sub = subscribe }
        : null;

    /// <summary>Expands both lists. An allow list that expands to nothing denies everything, since an empty list would allow everything.</summary>
    private SubjectClaims? Apply(SubjectClaims subjects)
    {
        var (allow, deny) = (Fill(subjects.Allow, isDenied: false), Fill(subjects.Deny, isDenied: true));
        if (allow is null || deny is null)
        {
            return null;
        }

        return new SubjectClaims { Allow = allow, Deny = allow.Count == 0 && subjects.Allow.Count > 0 ? [.. deny, .. Everything] : deny };
    }

    private List<string>? Fill(IReadOnlyList<string> templates, bool isDenied)
    {
        var filled = new List<string>();
        foreach (var template in templates)
        {
            if (!Places().IsMatch(template))
            {
                filled.Add(template);
                continue;
            }

            if (Fill(template) is not { } made)
            {
                return null;
            }

            var valid = made.FindAll(static subject => SubjectRules.IsValid(Encoding.UTF8.GetBytes(subject)));
            if ((isDenied && (made.Count == 0 || valid.Count < made.Count)) || filled.Count + valid.Count > MaxCount)
            {
                return null;
            }

            filled.AddRange(valid);
        }

        return filled;
    }

    private List<string>? Fill(string template)
    {
        List<string> made = [template];
        foreach (Match place in Places().Matches(template))
        {
            if (ValuesOf(place.Groups["name"].Value.Trim()) is not { } values || made.Count * values.Count > MaxCount)
            {
                return null;
            }

            made = [.. made.SelectMany(text => values.Select(value => text.Replace(place.Value, value, StringComparison.Ordinal)))];
        }

        return made;
    }

    private List<string>? ValuesOf(string place) => place.ToLowerInvariant() switch
    {
        "name()" => [user.Name],
        "subject()" => [user.Subject],
        "account-name()" => [account.Name],
        "account-subject()" => [account.Subject],
        _ when Tag().Match(place) is { Success: true } tag => Find(tag.Groups["of"].Success ? account.Claims.Tags : user.Claims.Tags, tag.Groups["key"].Value),
        _ => null,
    };

    /// <summary>Finds the values of a tag. Tags are written as <c>key:value</c>, with the key in small letters.</summary>
    private static List<string> Find(IEnumerable<string> tags, string key) =>
        [.. tags.Where(tag => tag.StartsWith(key.ToLowerInvariant() + ":", StringComparison.Ordinal)).Select(tag => tag[(key.Length + 1)..])];

    [GeneratedRegex(@"\{\{(?<name>[^}]+)\}\}", RegexOptions.ExplicitCapture, 1000)]
    private static partial Regex Places();

    [GeneratedRegex(@"^(?<of>account-)?tag\((?<key>.*)\)$", RegexOptions.ExplicitCapture | RegexOptions.IgnoreCase, 1000)]
    private static partial Regex Tag();
}
