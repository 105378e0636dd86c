using Bayou.Grains.Interfaces;
using Bayou.Records.Encryption;

namespace Bayou.Grains.Backups;

/// <summary>The server for which a <see cref="RestoreCheck"/> checks a backup, as far as the command knows it.</summary>
/// <param name="Now">The time by which messages have expired or not.</param>
public sealed record RestoreTarget(DateTimeOffset Now)
{
    /// <summary>Makes the server's cipher, or null if it has no key. Null if that is not known.</summary>
    public Func<PayloadCipher?>? CreateCipher { get; init; }

    /// <summary>Has the limits of its channels; null if they are not known. A stream brings its own.</summary>
    public StreamingOptions? Streaming { get; init; }

    /// <summary>Whether each message is decrypted. Otherwise it suffices that its key is there, which is much quicker.</summary>
    public bool DecryptsAll { get; init; }
}
