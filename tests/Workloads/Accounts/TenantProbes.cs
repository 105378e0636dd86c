using Bayou.Workloads.Clients.Nats;
using Bayou.Workloads.Sites;

namespace Bayou.Workloads.Accounts;

/// <summary>Clients that go beyond the limits and permissions of a tenant. They keep to one process, since each counts by itself.</summary>
internal sealed class TenantProbes(Workload workload, Tenant tenant, Server server)
{
    private World World => workload.World;

    public async Task RunAsync()
    {
        await CountAnswersAsync(tenant.Member);
        await CountAnswersAsync(tenant.Service);
        await AskFromNextDoorAsync();
        await SubscribeTooOftenAsync();
        await CrowdAsync(tenant.Slow, Tenant.MostConnectionsOfUser, "a user");
        await CrowdAsync(tenant.Account.Owner, Tenant.MostConnections, "an account");
    }

    private async Task<NatsClient> ConnectAsync(Login login, string role)
    {
        var client = workload.Connect(() => [server], login, role);
        return await World.EventuallyAsync(client.FlushAsync)
            ? client
            : throw new StuckException("tenant: a client never gets in", $"{client.Name} at {server}");
    }

    /// <summary>A service answers one request too often and one too late, and must not hear a third.</summary>
    private async Task CountAnswersAsync(Login login)
    {
        var (service, asker) = (await ConnectAsync(login, "service"), await ConnectAsync(tenant.Account.Owner, "asker"));
        var (requests, answers, inbox) = (new List<NatsMessage>(), new List<string>(), asker.NewInbox());
        using var listening = service.Subscribe("help.*", requests.Add);
        using var waiting = asker.Subscribe($"{inbox}.*", answer => answers.Add(answer.Text));
        await service.FlushAsync();
        Array.ForEach(["often", "late"], kind => asker.Publish($"help.{kind}", [], replyTo: $"{inbox}.{kind}"));
        asker.Publish("help.hidden", []);
        await World.WaitAsync(0.5);
        for (var number = 0; number <= tenant.MostAnswers; number++)
        {
            service.Publish($"{inbox}.often", "often"u8);
        }

        await World.WaitAsync(2 * Tenant.TimeToAnswer.TotalSeconds);
        service.Publish($"{inbox}.late", "late"u8);
        await World.WaitAsync(0.5);
        if (requests.Count != (login == tenant.Member ? 2 : 3) || !answers.SequenceEqual(Enumerable.Repeat("often", tenant.MostAnswers)))
        {
            Report("a service is not held to its permissions", $"{login.User} hears {requests.Count} requests, and answers {string.Join(", ", answers)}");
        }

        await Task.WhenAll(service.CloseAsync(), asker.CloseAsync());
    }

    private async Task AskFromNextDoorAsync()
    {
        var (service, asker) = (await ConnectAsync(tenant.Account.Owner, "desk"), await ConnectAsync(tenant.Neighbour.Owner, "neighbour"));
        var (caller, measurements) = ((string?)null, 0);
        using var measuring = service.Subscribe("latency", _ => measurements++);
        using var serving = service.Subscribe("desk.*", request =>
        {
            caller = request.Headers["Nats-Request-Info"];
            service.Publish(request.ReplyTo!, "served"u8);
        });
        await service.FlushAsync();
        var answer = await asker.RequestAsync($"desk.{tenant.Neighbour}", []);
        await World.WaitAsync(1);
        if (answer?.Text != "served" || measurements != 1 || caller?.Contains(asker.Login.User!, StringComparison.Ordinal) != true)
        {
            Report("an imported service does not answer, measure and name its caller", $"answer {answer?.Text}, {measurements} measurements, caller {caller}");
        }

        await Task.WhenAll(service.CloseAsync(), asker.CloseAsync());
    }

    private async Task SubscribeTooOftenAsync()
    {
        var (client, heard) = (await ConnectAsync(tenant.Account.Owner, "subscriber"), 0);
        var subscriptions = Enumerable.Range(0, Tenant.MostSubscriptions + 2).Select(_ => client.Subscribe("crowded", _ => heard++)).ToList();
        client.Publish("crowded", []);
        await client.FlushAsync();

        // The inbox for its answers is a subscription too.
        if (heard != Tenant.MostSubscriptions - 1)
        {
            Report("a client has not the subscriptions that its limit allows", $"{heard} of {subscriptions.Count} get a message");
        }

        await client.CloseAsync();
    }

    private async Task CrowdAsync(Login login, int most, string whose)
    {
        var crowd = Enumerable.Range(0, most + 1).Select(_ => workload.Connect(() => [server], login, "crowd")).ToList();
        await World.WaitAsync(1);
        if (!await World.EventuallyAsync(() => Task.FromResult(crowd.Exists(static client => client.Server is not null))))
        {
            Report($"{whose} gets no connection within its limit", $"{crowd.Count} of {login.User} try");
        }
        else if (crowd.TrueForAll(static client => client.Server is not null))
        {
            Report($"{whose} has more connections than its limit", $"{crowd.Count} of {login.User}");
        }

        await Task.WhenAll(crowd.Select(static client => client.CloseAsync()));
    }

    private void Report(string anomaly, string details) => World.Ledger.Report($"tenant: {anomaly}", $"at {server}: {details}");
}
