namespace Bayou.Import.Encryption;

/// <summary>Counts the encrypted payloads read so far, by whether they could be decrypted.</summary>
internal sealed class EncryptionTally
{
    /// <summary>Payloads that were decrypted.</summary>
    public int Opened { get; set; }

    /// <summary>Payloads that are certainly encrypted and were not decrypted.</summary>
    public int Closed { get; set; }
}
