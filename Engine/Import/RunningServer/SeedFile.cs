using NATS.Client.Core;
using NATS.NKeys;

namespace Bayou.Import.RunningServer;

/// <summary>A file with a user's private key. The tools of NATS write the seed alone, where the client library would want the public key beside it.</summary>
public static class SeedFile
{
    /// <summary>Adds the key of a file to a login; nothing for null.</summary>
    /// <exception cref="IOException">The file is missing, or has no seed.</exception>
    public static NatsAuthOpts WithKeyOf(this NatsAuthOpts login, string? file)
    {
        if (file is null)
        {
            return login;
        }

        var seed = File.ReadLines(file).Select(static line => line.Trim()).FirstOrDefault(static line => line.StartsWith("SU", StringComparison.Ordinal));
        try
        {
            using var key = KeyPair.FromSeed(seed ?? throw new IOException($"{file} has no line with the seed of a user, which begins with SU."));
            return login with { Seed = key.GetSeed(), NKey = key.GetPublicKey() };
        }
        catch (Exception exception) when (exception is NKeysException or ArgumentException or IndexOutOfRangeException)
        {
            throw new IOException($"The seed in {file} is damaged.", exception);
        }
    }
}
