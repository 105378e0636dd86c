using System.Numerics;
using System.Runtime.CompilerServices;
using System.Text;

namespace Bayou.Records;

/// <summary>
/// The rules of patterns for subjects and channels. Tokens are separated by dots; <c>*</c> stands for one token, and <c>&gt;</c> at the end for one or more.
/// A wildcard is a whole token, and elsewhere an ordinary character. The rules for bytes also serve for text, so that neither has to be converted, and only
/// <see cref="Intersect"/> allocates. The trees that search many patterns at once are tested against them.
/// </summary>
public static class Wildcards
{
    private const char Separator = '.';
    private const char One = '*';
    private const char Rest = '>';

    private enum Reading
    {
        /// <summary>A subject as a client sent it, which matches nothing if it has an empty token.</summary>
        Subject,

        /// <summary>A subject whose tokens need no check.</summary>
        StoredSubject,

        /// <summary>A pattern, whose <c>&gt;</c> stands for more than a <c>*</c> does.</summary>
        Pattern,
    }

    /// <summary>Whether a pattern matches a subject. A wildcard in the subject is an ordinary token, and one with an empty token matches nothing.</summary>
    public static bool Matches(ReadOnlySpan<byte> pattern, ReadOnlySpan<byte> subject) => Compare(pattern, subject, Reading.Subject);

    /// <summary>The same without the search for empty tokens, for scans over many stored subjects.</summary>
    public static bool MatchesStored(ReadOnlySpan<byte> pattern, ReadOnlySpan<byte> subject) => Compare(pattern, subject, Reading.StoredSubject);

    /// <summary>Whether a pattern matches every subject that another pattern, or a plain name, stands for.</summary>
    public static bool Covers(ReadOnlySpan<byte> pattern, ReadOnlySpan<byte> subset) => Compare(pattern, subset, Reading.Pattern);

    /// <inheritdoc cref="Covers(ReadOnlySpan{byte}, ReadOnlySpan{byte})"/>
    public static bool Covers(ReadOnlySpan<char> pattern, ReadOnlySpan<char> subset) => Compare(pattern, subset, Reading.Pattern);

    /// <summary>Whether some subject matches both patterns.</summary>
    public static bool Overlap(ReadOnlySpan<byte> one, ReadOnlySpan<byte> other) => Overlap<byte>(one, other);

    /// <inheritdoc cref="Overlap(ReadOnlySpan{byte}, ReadOnlySpan{byte})"/>
    public static bool Overlap(ReadOnlySpan<char> one, ReadOnlySpan<char> other) => Overlap<char>(one, other);

    /// <summary>The pattern of the subjects that match both patterns; null if there are none.</summary>
    public static string? Intersect(ReadOnlySpan<char> one, ReadOnlySpan<char> other)
    {
        var common = new StringBuilder();
        while (true)
        {
            if (Is(one, Rest) || Is(other, Rest))
            {
                return common.Append(Is(one, Rest) ? other : one).ToString();
            }

            var left = FirstToken(one, out var leftEnd);
            var right = FirstToken(other, out var rightEnd);
            if (!TokensOverlap(left, right) || (leftEnd < 0) != (rightEnd < 0))
            {
                return null;
            }

            common.Append(Is(left, One) ? right : left);
            if (leftEnd < 0)
            {
                return common.ToString();
            }

            common.Append(Separator);
            one = one[(leftEnd + 1)..];
            other = other[(rightEnd + 1)..];
        }
    }

    /// <summary>Inlined, so that each caller has a loop without the tests of the other readings.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static bool Compare<T>(ReadOnlySpan<T> pattern, ReadOnlySpan<T> subject, Reading reading)
        where T : unmanaged, IBinaryInteger<T>
    {
        while (true)
        {
            if (Is(pattern, Rest))
            {
                return reading != Reading.Subject || !HasEmptyToken(subject);
            }

            var expected = FirstToken(pattern, out var patternEnd);
            var actual = FirstToken(subject, out var subjectEnd);
            if ((reading == Reading.Subject && actual.IsEmpty) || (reading == Reading.Pattern && Is(actual, Rest))
                || (!Is(expected, One) && !expected.SequenceEqual(actual)))
            {
                return false;
            }

            if (patternEnd < 0 || subjectEnd < 0)
            {
                return patternEnd == subjectEnd;
            }

            pattern = pattern[(patternEnd + 1)..];
            subject = subject[(subjectEnd + 1)..];
        }
    }

    private static bool Overlap<T>(ReadOnlySpan<T> one, ReadOnlySpan<T> other)
        where T : unmanaged, IBinaryInteger<T>
    {
        while (true)
        {
            var left = FirstToken(one, out var leftEnd);
            var right = FirstToken(other, out var rightEnd);
            if (Is(left, Rest) || Is(right, Rest))
            {
                return true;
            }

            if (!TokensOverlap(left, right))
            {
                return false;
            }

            if (leftEnd < 0 || rightEnd < 0)
            {
                return leftEnd == rightEnd;
            }

            one = one[(leftEnd + 1)..];
            other = other[(rightEnd + 1)..];
        }
    }

    private static bool TokensOverlap<T>(ReadOnlySpan<T> left, ReadOnlySpan<T> right)
        where T : unmanaged, IBinaryInteger<T> => Is(left, One) || Is(right, One) || left.SequenceEqual(right);

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static bool HasEmptyToken<T>(ReadOnlySpan<T> subject)
        where T : unmanaged, IBinaryInteger<T>
    {
        var dot = T.CreateTruncating(Separator);
        return subject.IsEmpty || subject[0] == dot || subject[^1] == dot || subject.IndexOf([dot, dot]) >= 0;
    }

    /// <summary>The text before the first separator, whose index is <paramref name="end"/>; that is -1 if the token is the last one.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static ReadOnlySpan<T> FirstToken<T>(ReadOnlySpan<T> text, out int end)
        where T : unmanaged, IBinaryInteger<T>
    {
        end = text.IndexOf(T.CreateTruncating(Separator));
        return end < 0 ? text : text[..end];
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static bool Is<T>(ReadOnlySpan<T> text, char wildcard)
        where T : unmanaged, IBinaryInteger<T> => text.Length == 1 && text[0] == T.CreateTruncating(wildcard);
}
