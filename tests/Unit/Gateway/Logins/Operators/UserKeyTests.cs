using Bayou.Gateway.Logins.Operators;
using Bayou.TestKit;
using NATS.NKeys;
using Xunit;

namespace Bayou.Unit.Gateway.Logins.Operators;

/// <summary>Keys of users: their text, and signatures by them.</summary>
public sealed class UserKeyTests : IDisposable
{
    private static readonly byte[] Nonce = "nonce"u8.ToArray();
    private static readonly byte[] Other = "other"u8.ToArray();

    private readonly TestUserKey _pair = new();

    [Fact]
    public void Signature_IsThatOfTheOwner()
    {
        var key = UserKey.TryParse(_pair.Public)!;
        var signature = _pair.Sign("nonce");
        Assert.True(key.HasSigned(Nonce, signature));
        Assert.True(key.HasSigned(Nonce, signature + "=="));
        Assert.True(key.HasSigned(Nonce, signature.Replace('-', '+').Replace('_', '/') + "=="));
        Assert.False(key.HasSigned(Other, signature));
        using var other = new TestUserKey();
        Assert.False(key.HasSigned(Nonce, other.Sign("nonce")));
    }

    [Theory]
    [InlineData("")]
    [InlineData("x")]
    [InlineData("not base64!")]
    [InlineData("AAAA")]
    public void WhatIsNoSignature_IsNone(string text) => Assert.False(UserKey.TryParse(_pair.Public)!.HasSigned(Nonce, text));

    [Fact]
    public void LongText_IsNoSignature() => Assert.False(UserKey.TryParse(_pair.Public)!.HasSigned(Nonce, new string('A', 100_000)));

    [Fact]
    public void EveryChangedCharacter_IsNoticed()
    {
        var text = _pair.Public;
        Assert.StartsWith("U", text, StringComparison.Ordinal);
        for (var i = 0; i < text.Length; i++)
        {
            var changed = text[..i] + (text[i] == 'A' ? 'B' : 'A') + text[(i + 1)..];
            Assert.Null(UserKey.TryParse(changed));
        }
    }

    [Fact]
    public void OtherTexts_AreNoKeysOfUsers()
    {
        Assert.Null(UserKey.TryParse(""));
        Assert.Null(UserKey.TryParse(_pair.Seed));
        Assert.Null(UserKey.TryParse(_pair.Public[..^1]));
        Assert.Null(UserKey.TryParse(_pair.Public + "A"));
        Assert.Null(UserKey.TryParse(_pair.Public.ToLowerInvariant()));
        Assert.Null(UserKey.TryParse("U" + new string('é', _pair.Public.Length - 1)));

        // A whole key with its checksum, and of an account rather than a user.
        using var account = new TestUserKey(PrefixByte.Account);
        Assert.Null(UserKey.TryParse(account.Public));
    }

    public void Dispose() => _pair.Dispose();
}
