using Bayou.Records.Encryption;

namespace Bayou.Grains.Backups;

/// <summary>The keys of an encrypted backup: that of the server which made it, and the cluster's former ones, which are encrypted with it.</summary>
internal static class BackupKeys
{
    /// <summary>Teaches a cipher the keys of a backup. Returns why that cannot be done, or null.</summary>
    public static string? Open(BackupHead head, PayloadCipher? cipher)
    {
        if (head.KeyFingerprint.IsEmpty)
        {
            return null;
        }

        if (cipher is null || !cipher.TryAdopt(head.KeyFingerprint.Span))
        {
            return cipher is null
                ? "The messages in the backup are encrypted, and there is no encryption_key."
                : "The messages in the backup are encrypted with another key than the encryption_key that was given.";
        }

        cipher.Learn(head.FormerKeys.Select(static key => key.ToByteArray()));
        return null;
    }
}
