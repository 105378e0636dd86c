using Bayou.Hosting.Configuration;
using Bayou.Hosting.Reloading;
using Bayou.Records.Encryption;
using Xunit;
using static Bayou.Unit.Silo.Loading;

namespace Bayou.Unit.Silo;

/// <summary><c>encrypt</c>, <c>encryption_key</c> and <c>encryption_cipher</c>: row S6.</summary>
[Trait("Features", "S6")]
public sealed class EncryptionConfigTests
{
    [Theory]
    [InlineData("", "")]
    [InlineData("encryption_key: mine", "mine")]
    [InlineData("encrypt: true, encryption_key: mine", "mine")]
    public void Key_SwitchesEncryptionOn(string text, string key) =>
        Assert.Equal(key, Options($"streaming {{ {text} }}").Streaming.EncryptionKey);

    [Theory]
    [InlineData("", "")]
    [InlineData("encrypt: true", "of the environment")]
    [InlineData("encryption_key: mine", "of the environment")]
    public void KeyInTheEnvironment_WinsWhereEncryptionIsWanted(string text, string key)
    {
        var environment = With((ConfFile, $"streaming {{ {text} }}")).AndVariables(("NATS_STREAMING_ENCRYPTION_KEY", "of the environment"));
        Assert.Equal(key, Valid(ServerConfiguration.Load(["-c", ConfFile], environment)).Streaming.EncryptionKey);
    }

    [Theory]
    [InlineData("jetstream { key: mine }", true)]
    [InlineData("streaming { encryption_key: mine }", true)]
    [InlineData("jetstream { key: $NATS_STREAMING_ENCRYPTION_KEY }", false)]
    [InlineData("streaming { encrypt: true }", false)]
    public void KeyInTheEnvironment_ThatReplacesAnother_IsAWarning(string text, bool isExpected)
    {
        var environment = With((ConfFile, text)).AndVariables(("NATS_STREAMING_ENCRYPTION_KEY", "exported"));
        var warnings = ServerConfiguration.Load(["-c", ConfFile], environment).Warnings;
        Assert.Equal(isExpected ? 1 : 0, warnings.Count(static warning => warning.Contains("NATS_STREAMING_ENCRYPTION_KEY", StringComparison.Ordinal)));
        Assert.All(warnings, static warning => Assert.DoesNotMatch("mine|exported", warning));
    }

    [Theory]
    [InlineData("AES", CipherKind.Aes)]
    [InlineData("aes", CipherKind.Aes)]
    [InlineData("CHACHA", CipherKind.ChaCha)]
    public void Cipher_IsChosen(string name, CipherKind kind) =>
        Assert.Equal(kind, Options($"streaming {{ encryption_key: k, encryption_cipher: {name} }}").Streaming.EncryptionCipher);

    [Theory]
    [InlineData("encrypt: true", "encrypt needs a key: encryption_key, or NATS_STREAMING_ENCRYPTION_KEY in the environment")]
    [InlineData("encryption_cipher: ROT13, encryption_key: k", "encryption_cipher must be AES or CHACHA, not \"ROT13\"")]
    public void WhatCannotWork_IsAnErrorWithItsPlace(string text, string expected)
    {
        var error = Assert.Single(Errors(LoadText($"streaming {{ {text} }}")));
        Assert.StartsWith("bayou: bayou.conf:1:", error, StringComparison.Ordinal);
        Assert.EndsWith(expected, error, StringComparison.Ordinal);
    }

    [Fact]
    public void KeyThatChanges_TakesARestart_AndIsNotShown()
    {
        var refusal = ReloadPlan.Of(Options("streaming { encryption_key: old }"), Options("streaming { encryption_key: new }")).Refusal;
        Assert.Equal("config reload not supported for streaming.encryption_key", refusal);
    }
}
