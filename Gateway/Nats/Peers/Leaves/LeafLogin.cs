using System.Net;
using Bayou.Gateway.Accounts;
using Bayou.Gateway.Logins;
using Bayou.Gateway.Permissions;
using Bayou.Gateway.Protocol;
using Bayou.Gateway.Routing;
using Bayou.Gateway.Settings;

namespace Bayou.Gateway.Peers.Leaves;

/// <summary>The login of a server that has dialed this one. The verdict comes before there is a connection, and may be revoked while there is one.</summary>
internal sealed class LeafLogin : ILoginConnection, IDisposable
{
    private readonly ConnectionLogin _login;
    private readonly CancellationToken _abandoned;
    private Account? _account;
    private LeafConnection? _connection;
    private string? _user;
    private UserSeat? _seat;
    private bool _isGranted;
    private bool _isRevoked;

    public LeafLogin(ConnectionId id, IPEndPoint? address, TransportCredentials transport, LoginServices services, CancellationToken abandoned)
    {
        (Id, RemoteEndPoint, Transport, _abandoned) = (id, address, transport, abandoned);
        _login = new ConnectionLogin(this, services);
    }

    public ConnectionId Id { get; }

    public IPEndPoint? RemoteEndPoint { get; }

    public bool IsClosed => _connection?.IsClosed ?? _abandoned.IsCancellationRequested;

    public TransportCredentials Transport { get; }

    public ConnectOptions Options { get; set; } = new() { IsLeaf = true };

    public string AccountName => _account?.Name ?? AccountNames.Global;

    /// <summary>The account, once the login is accepted.</summary>
    public Account Account => _account!;

    public UserPermissions Permissions { get; private set; } = new();

    /// <summary>The same permissions as a client of the user has them; null if it is unrestricted.</summary>
    public IPublishRights? Rights { get; private set; }

    /// <summary>The limits of the user; null for none.</summary>
    public AccountLimits? Limits { get; private set; }

    /// <summary>Checks the credentials, however long a password, an account's lookup or an auth callout takes.</summary>
    public async Task<ProtocolError> JudgeAsync(ConnectOptions options)
    {
        Options = options;
        while (true)
        {
            var (error, pending, _) = _login.Judge(options);
            if (pending is null)
            {
                return error;
            }

            await pending.WaitAsync(_abandoned);
        }
    }

    /// <inheritdoc cref="ConnectionLogin.JudgeAgain"/>
    public void JudgeAgain() => _login.JudgeAgain();

    /// <summary>Links the login to its connection, so that a revocation closes it, even one that came before this call.</summary>
    public void Attach(LeafConnection connection)
    {
        lock (_login.Gate)
        {
            _connection = connection;
            connection.Name(_user);
            connection.Seat = _seat;
            if (_isRevoked)
            {
                Dismiss(ProtocolError.None);
            }
        }
    }

    public bool TryJoin(Account account)
    {
        _account = account.TryEnterLeaf() ? account : null;
        return _account is not null;
    }

    public void Name(string? user)
    {
        _user = user;
        _connection?.Name(user);
    }

    public void Limit(AccountLimits? limits, UserSeat? seat)
    {
        (Limits, _seat) = (limits, seat);
        _connection?.Seat = seat;
    }

    /// <summary>Sets the permissions of the login. A change closes the connection, since the other server learns them only when it connects.</summary>
    public void Restrict(ConnectionPermissions? permissions)
    {
        var granted = permissions?.Granted ?? new UserPermissions();
        granted = granted with { Publish = ImpliedSubjects.AddTo(granted.Publish), Subscribe = ImpliedSubjects.AddTo(granted.Subscribe) };
        if (!_isGranted)
        {
            (Permissions, Rights, _isGranted) = (granted, permissions, true);
        }
        else if (!granted.AreSameAs(Permissions))
        {
            Dismiss(ProtocolError.None);
        }
    }

    public void Dismiss(ProtocolError notice)
    {
        _isRevoked = true;
        if (notice == ProtocolError.None)
        {
            _connection?.CloseAfterFlush(ClosedReason.CredentialsRevoked);
        }
        else
        {
            _connection?.Fail(notice);
        }

        _connection?.Subscriptions.Clear();
    }

    public void Dispose()
    {
        _login.Dispose();
        _account?.LeaveLeaf();
    }

    /// <summary>The connection's name in log lines.</summary>
    public override string ToString() => $"{RemoteEndPoint} - lid:{Id}";
}
