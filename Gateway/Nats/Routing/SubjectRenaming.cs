using System.Globalization;
using System.Text;
using System.Text.RegularExpressions;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Settings;
using Bayou.Grains.Shared.Transforms;

namespace Bayou.Gateway.Routing;

/// <summary>
/// Translates subjects in both directions between the exporting account ("there") and the importing account ("here"). That is one to one, except that a pattern
/// here may stand for a single subject there.
/// </summary>
internal sealed partial class SubjectRenaming
{
    /// <summary>No subject has this character. Before a token, it keeps a transform from reading that token as a function.</summary>
    private const char Escape = ' ';

    private readonly SubjectTransform? _toHere;
    private readonly SubjectTransform? _toThere;
    private readonly bool _isLiteralThere;
    private readonly bool _hasEscapes;

    private SubjectRenaming(byte[] there, byte[] here, SubjectTransform? toHere, SubjectTransform? toThere, bool hasEscapes = false) =>
        (There, Here, _toHere, _toThere, _isLiteralThere, _hasEscapes) = (there, here, toHere, toThere, SubjectRules.IsLiteral(there), hasEscapes);

    /// <summary>The pattern in the exporting account.</summary>
    public byte[] There { get; }

    /// <summary>The pattern in the importing account.</summary>
    public byte[] Here { get; }

    /// <summary>Reads a renaming.</summary>
    /// <returns>The error; null on success.</returns>
    public static string? Parse(string there, string here, out SubjectRenaming? renaming)
    {
        renaming = null;
        string[] tokens = [.. Number(here.Split('.').Select(static token => token is ['{', ..] ? Wildcard().Replace(token, "$$${number}") : token))];
        string[] pattern = [.. tokens.Select(static token => IsPlace(token) ? "*" : token)];
        var (source, local) = (Encoding.UTF8.GetBytes(there), Encoding.UTF8.GetBytes(string.Join('.', pattern)));

        // Without wildcards there, nothing replaces a function here, and its blanks would end up in lines of the protocol.
        if (!SubjectRules.IsValid(source) || !SubjectRules.IsValid(SubjectRules.IsLiteral(source) ? Encoding.UTF8.GetBytes(here) : local))
        {
            return "invalid subject";
        }

        if (there == here || SubjectRules.IsLiteral(source))
        {
            renaming = new SubjectRenaming(source, Encoding.UTF8.GetBytes(here), null, null);
            return null;
        }

        // For the reverse direction, each wildcard of the exporter's pattern refers to the position of its placeholder in the local pattern.
        string[] places = [.. tokens.Where(IsPlace)];
        string[] numbered = [.. Number(there.Split('.'))];
        if (!numbered.Where(IsPlace).Order().SequenceEqual(places.Distinct().Order()))
        {
            return "each wildcard needs a place in the new subject";
        }

        var positions = places.Index().DistinctBy(static place => place.Item, StringComparer.Ordinal)
            .ToDictionary(static place => place.Item, static place => place.Index + 1, StringComparer.Ordinal);

        // Exports are matched against the subject as it is written, so a function in it is mere text. It would otherwise reach beyond the export.
        string[] back = [.. numbered.Select(token => IsPlace(token) ? $"${positions[token]}" : MayBeFunction(token) ? Escape + token : token)];
        SubjectTransform? toThere = null;
        var problem = SubjectTransform.Parse(there, string.Join('.', tokens), out var toHere)
            ?? SubjectTransform.Parse(string.Join('.', pattern), string.Join('.', back), out toThere);
        renaming = problem is null ? new SubjectRenaming(source, local, toHere, toThere, Array.Exists(back, static token => token[0] == Escape)) : null;
        return problem;
    }

    public static SubjectRenaming Of(ImportOptions import) => Parse(import.Subject, import.LocalSubject, out var renaming) is { } problem
        ? throw new ArgumentException(problem, nameof(import))
        : renaming!;

    /// <summary>Whether a token of a local subject stands for a wildcard of the exporter's: <c>$1</c>, or <c>{{wildcard(1)}}</c>.</summary>
    public static bool IsPlace(string token) => token is ['$', >= '1' and <= '9', ..] || (token is ['{', ..] && Wildcard().IsMatch(token));

    /// <summary>
    /// Translates an exporter's subject into the local one; false if it does not match the pattern. As in nats-server, a single subject arrives under the local
    /// pattern itself.
    /// </summary>
    public bool TryBring(ReadOnlySpan<byte> there, out ReadOnlySpan<byte> here) => TryRename(_toHere, _isLiteralThere ? Here : there, out here);

    /// <summary>Translates a local subject, or a pattern no wider than the local pattern, into the exporter's.</summary>
    public bool TrySend(ReadOnlySpan<byte> here, out ReadOnlySpan<byte> there)
    {
        var isSent = TryRename(_toThere, _isLiteralThere ? There : here, out there);
        if (_hasEscapes)
        {
            there = Array.FindAll(there.ToArray(), static one => one != Escape);
        }

        return isSent;
    }

    private static bool MayBeFunction(string token) =>
        token is ['{', '{', ..] || (token is ['$', ..] && int.TryParse(token.AsSpan(1), CultureInfo.InvariantCulture, out _));

    private static bool TryRename(SubjectTransform? transform, ReadOnlySpan<byte> subject, out ReadOnlySpan<byte> renamed)
    {
        if (transform is not null)
        {
            return transform.TryApply(subject, out renamed);
        }

        renamed = subject;
        return true;
    }

    /// <summary>Replaces the <c>*</c> wildcards with <c>$1</c>, <c>$2</c> and so on.</summary>
    private static IEnumerable<string> Number(IEnumerable<string> tokens)
    {
        var count = 0;
        return tokens.Select(token => token == "*" ? $"${++count}" : token);
    }

    [GeneratedRegex(@"^\{\{\s*[wW]ildcard\s*\(\s*(?<number>[1-9][0-9]*)\s*\)\s*\}\}$", RegexOptions.None, 1000)]
    private static partial Regex Wildcard();
}
