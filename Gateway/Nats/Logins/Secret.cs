using System.Security.Cryptography;
using System.Text;
using BCrypt.Net;

namespace Bayou.Gateway.Logins;

/// <summary>Compares a configured password or token, plain or as a bcrypt hash, with the one that a client gave.</summary>
public static class Secret
{
    private const int HashLength = 60;

    public static bool IsSame(string expected, string given)
    {
        if (IsSlow(expected))
        {
            return IsHashOf(expected, given);
        }

        return CryptographicOperations.FixedTimeEquals(Encoding.UTF8.GetBytes(expected), Encoding.UTF8.GetBytes(given));
    }

    /// <summary>Whether the secret is a bcrypt hash, which is deliberately slow to compare: tenths of a second at the usual cost.</summary>
    public static bool IsSlow(string expected) =>
        expected is ['$', '2', 'a' or 'b' or 'x' or 'y', '$', >= '0' and <= '9', >= '0' and <= '9', '$', ..];

    private static bool IsHashOf(string expected, string given)
    {
        try
        {
            return expected.Length == HashLength && BCrypt.Net.BCrypt.Verify(given, expected);
        }
        catch (Exception e) when (e is SaltParseException or ArgumentException)
        {
            // The secret starts like a hash but is malformed, so no password matches it.
            return false;
        }
    }
}
