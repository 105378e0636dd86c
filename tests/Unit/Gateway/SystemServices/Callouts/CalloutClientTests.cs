using System.Text;
using System.Text.Json;
using Bayou.Gateway.Accounts;
using Bayou.Gateway.Logins;
using Bayou.Gateway.Logins.Operators;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Routing;
using Bayou.Gateway.Settings;
using Bayou.Gateway.SystemServices.Callouts;
using Bayou.TestKit;
using Bayou.Unit.Gateway.Routing;
using Microsoft.Extensions.Time.Testing;
using NATS.NKeys;
using Xunit;

namespace Bayou.Unit.Gateway.SystemServices.Callouts;

/// <summary>Questions to a service, and what becomes of its answers.</summary>
public sealed class CalloutClientTests : IDisposable
{
    private static readonly ConnectOptions Ann = new() { User = "ann", Password = "a", Jwt = "j", Signature = "s", Protocol = 1 };

    private readonly FakeTimeProvider _time = new();
    private readonly PasswordChecks _turns = new();
    private readonly ReloadableSettings _settings;
    private readonly AccountTable _accounts;
    private readonly ServerIdentity _identity;
    private readonly CalloutClient _callouts;
    private readonly FakeClient _client;
    private readonly TestUserKey _issuer = new(PrefixByte.Account);
    private readonly TestUserKey _curve = new(PrefixByte.Curve);

    public CalloutClientTests()
    {
        // So long that no test gets there before a busy machine has written a question.
        var settings = _settings = new ReloadableSettings(new GatewayOptions { AuthTimeout = TimeSpan.FromHours(1), Tags = ["az:1"] }, TimeProvider.System);
        _accounts = new AccountTable(new SubjectRouter(), _time);
        _identity = new ServerIdentity("me", Moment.Now(_time), KeyPair.CreatePair(PrefixByte.Server));
        var addresses = new AdvertisedAddresses(settings, static () => 1, static () => 0);
        _callouts = new CalloutClient(_accounts, new CalloutMessages(_accounts, _identity, addresses, settings, _time), _turns, settings, _time);
        _client = new FakeClient(_accounts.Global.Router, time: _time);
    }

    [Fact]
    public async Task Question_SaysWhoAsksAboutWhom_AndTheAnswerWhoTheClientIs()
    {
        Jwt<CalloutRequestClaims>? asked = null;
        var answer = await AskAsync(request => Answer(asked = request));
        Assert.Equal(("ann", "SHOP", _issuer.Public), (answer.User?.Name, answer.User?.Audience, answer.Signer));
        Assert.Equal((_identity.Id, _issuer.Public, CalloutRequestClaims.Audience), (asked!.Issuer, asked.Subject, asked.Audience));
        Assert.Equal(("me", _identity.Id, "0.0.0.0"), (asked.Claims.ServerId.Name, asked.Claims.ServerId.Id, asked.Claims.ServerId.Host));
        Assert.Equal(("ann", "Client", "nats"), (asked.Claims.ClientInfo.User, asked.Claims.ClientInfo.Kind, asked.Claims.ClientInfo.Type));
        Assert.Contains("\"tags\":[\"az:1\"]", JsonSerializer.Serialize(asked, JwtJson.ToWrite<Jwt<CalloutRequestClaims>>()), StringComparison.Ordinal);
        Assert.Equal(CredentialClaims.Of(Ann), asked.Claims.ConnectOpts);
        Assert.Equal(3600, asked.Expires - _time.GetUtcNow().ToUnixTimeSeconds());
    }

    [Fact]
    public async Task EncryptedQuestion_IsForTheServiceAlone()
    {
        var key = KeyPair.FromSeed(_curve.Seed);
        var question = Question with { EncryptionKey = _curve.Public };
        var answer = await AskAsync(request => Answer(request), question, key);
        Assert.Equal(("ann", _issuer.Public), (answer.User?.Name, answer.Signer));
    }

    [Fact]
    public async Task AnswerToSomethingElse_IsNone()
    {
        using var other = new TestUserKey();
        using var server = new TestUserKey(PrefixByte.Server);
        await RefuseAsync("not for expected user", request => Answer(request, user: other.Public));
        await RefuseAsync("not for server", request => Answer(request, server: server.Public));
        await RefuseAsync("another user", request => Answer(request, other.Public));
        await RefuseAsync("expired", request => Answer(request, expires: _time.GetUtcNow().ToUnixTimeSeconds()));
        await RefuseAsync("\"no \\n entry\"", request => Respond(request, error: "no \n entry"));
        await RefuseAsync("no reason supplied", static _ => "");
        await RefuseAsync("3 chunks", static _ => "yes");
        await RefuseAsync("signature", request => Answer(request)[..^4] + "AAAA");
    }

    [Fact]
    public async Task AnswerInTheNameOfAnotherAccount_IsNone_WithAnOperator()
    {
        using var signer = new TestOperator();
        _settings.Replace(_settings.Now.Next(_settings.Options with { Operator = new OperatorOptions { Operators = [signer.Jwt] } }, _time));
        await RefuseAsync("not the callout account", request => TestOperator.Sign(
            _issuer, request.Claims.UserNkey, new { type = "authorization_response", version = 2, issuer_account = "OTHER" }, audience: _identity.Id));
    }

    [Fact]
    public async Task Service_IsSoughtUntilItIsThere()
    {
        var answer = _callouts.AskAsync(Question, _client.Connection);
        _time.Advance(TimeSpan.FromSeconds(1));
        var heard = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        using var service = new Service(
            this,
            request =>
            {
                heard.TrySetResult();
                return Answer(request);
            },
            key: null);

        // A clock that ran on without a pause could use up the time for logins before another thread has sent the question or the answer.
        while (!heard.Task.IsCompleted && !answer.IsCompleted)
        {
            _time.Advance(TimeSpan.FromMilliseconds(100));
            await Task.WhenAny(heard.Task, Task.Delay(1, TestContext.Current.CancellationToken));
        }

        Assert.Equal("ann", (await answer).User?.Name);
    }

    [Fact]
    public async Task Silence_EndsWithTheTimeForLogins()
    {
        var heard = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        using var service = new Service(
            this,
            _ =>
            {
                heard.TrySetResult();
                return null;
            },
            key: null);
        var answer = _callouts.AskAsync(Question, _client.Connection);
        await heard.Task.WaitAsync(TestContext.Current.CancellationToken);
        _time.Advance(TimeSpan.FromMinutes(59));
        Assert.False(answer.IsCompleted);
        while (!answer.IsCompleted)
        {
            _time.Advance(TimeSpan.FromSeconds(1));
            await Task.Yield();
        }

        Assert.Equal("there was no answer in time", (await answer).Refusal);
    }

    public void Dispose()
    {
        _client.Dispose();
        _turns.Dispose();
        _issuer.Dispose();
        _curve.Dispose();
    }

    private CalloutQuestion Question => new("AUTH", _issuer.Public, EncryptionKey: null, Ann);

    private async Task RefuseAsync(string reason, Func<Jwt<CalloutRequestClaims>, string> answer)
    {
        var refused = await AskAsync(answer);
        Assert.Null(refused.User);
        Assert.Contains(reason, refused.Refusal, StringComparison.Ordinal);
    }

    private async Task<CalloutAnswer> AskAsync(Func<Jwt<CalloutRequestClaims>, string> answer, CalloutQuestion? question = null, KeyPair? key = null)
    {
        using var service = new Service(this, answer, key);
        return await _callouts.AskAsync(question ?? Question, _client.Connection);
    }

    /// <summary>Lets the client in as ann.</summary>
    private string Answer(Jwt<CalloutRequestClaims> request, string? subject = null, string? user = null, string? server = null, long expires = 0)
    {
        var jwt = TestOperator.Sign(_issuer, subject ?? request.Claims.UserNkey, new { type = "user", version = 2 }, name: "ann", audience: "SHOP");
        return Respond(request, jwt, error: "", user, server, expires);
    }

    private string Respond(
        Jwt<CalloutRequestClaims> request, string jwt = "", string error = "", string? user = null, string? server = null, long expires = 0) =>
        TestOperator.Sign(
            _issuer,
            user ?? request.Claims.UserNkey,
            new { type = "authorization_response", version = 2, jwt, error },
            expires,
            audience: server ?? request.Claims.ServerId.Id);

    /// <summary>Answers in the account of the service; with null not at all.</summary>
    private sealed class Service : IInternalSubscriber, IDisposable
    {
        private readonly SubjectRouter _router;
        private readonly Func<Jwt<CalloutRequestClaims>, string?> _answer;
        private readonly KeyPair? _key;
        private readonly InternalSubscription _subscription;

        public Service(CalloutClientTests test, Func<Jwt<CalloutRequestClaims>, string?> answer, KeyPair? key)
        {
            (_router, _answer, _key) = (test._accounts.GetOrAdd("AUTH").Router, answer, key);
            _subscription = _router.Subscribe(Encoding.ASCII.GetBytes(CalloutOptions.Subject), this);
        }

        public void OnMessage(in PublishedMessage message)
        {
            var sender = Encoding.ASCII.GetString(message.Headers).Split("Nats-Server-Xkey: ").ElementAtOrDefault(1)?.Trim();
            var text = Encoding.ASCII.GetString(_key?.Open(message.Payload.ToArray(), sender!) ?? message.Payload.ToArray());
            Assert.Null(JwtReader.Read<CalloutRequestClaims>(text, out var request));
            if (_answer(request!) is not { } answer)
            {
                return;
            }

            var bytes = Encoding.ASCII.GetBytes(answer);
            var publisher = _router.CreatePublisher();
            publisher.Publish(message.ReplyTo, default, _key?.Seal(bytes, sender!) ?? bytes);
            publisher.Flush();
        }

        public void OnReadCompleted(IPublisher publisher)
        {
            // Each is answered.
        }

        public void Dispose() => _router.Unsubscribe(_subscription);
    }
}
