using Bayou.Gateway.Protocol;
using Xunit;

namespace Bayou.Unit.Gateway.Protocol;

public sealed class LoggedTextTests
{
    [Theory]
    [InlineData("at nats://u:s3cret@host:1 now", "at nats://[REDACTED]@host:1 now")]
    [InlineData("at nats://s3cret@host", "at nats://[REDACTED]@host")]
    [InlineData("at postgres://u:s3/c@ret@host/db", "at postgres://[REDACTED]@host/db")]
    [InlineData("http://host/a@b and me@host", "http://host/a@b and me@host")]
    public void CredentialsOfUrls_AreLeftOut(string text, string logged) => Assert.Equal(logged, LoggedText.WithoutLogins(text));
}
