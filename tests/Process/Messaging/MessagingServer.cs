using Bayou.TestKit;
using Xunit;

namespace Bayou.ProcessTests.Messaging;

/// <summary>A server with a login, whose password has signs that URLs use.</summary>
public sealed class MessagingServer : IAsyncLifetime
{
    private readonly TemporaryDirectory _directory = new();
    private ServerProcess? _server;

    /// <summary>URL of the server as users type it after <c>-s</c>.</summary>
    public string Url => $"nats://ada:p@ss#w/o:rd@127.0.0.1:{_server!.Port}";

    /// <summary>Its configuration.</summary>
    public string File => _directory.File("bayou.conf");

    public string UrlWithoutLogin => $"127.0.0.1:{_server!.Port}";

    /// <summary>Starts the server with a longer timeout for the login: a client on a busy machine is slow.</summary>
    public async ValueTask InitializeAsync()
    {
        await System.IO.File.WriteAllTextAsync(File, """
            authorization { user: ada, password: 'p@ss#w/o:rd', timeout: 60 }
            jetstream: true
            bayou { channels { "once.*": { max_deliveries: 1 } } }
            """);
        _server = await ServerProcess.StartAsync(new ServerLaunch { Directory = _directory.File("data"), Flags = ["-c", File] });
    }

    public async ValueTask DisposeAsync()
    {
        if (_server is not null)
        {
            await _server.DisposeAsync();
        }

        _directory.Dispose();
    }
}
