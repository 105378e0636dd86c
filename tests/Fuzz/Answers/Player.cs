using System.Diagnostics;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Nodes;
using Bayou.Fuzz.Runs;

namespace Bayou.Fuzz.Answers;

/// <summary>Sends the requests of a transcript to Bayou, and compares the answers. In a cluster streams get three replicas, and their leaders change.</summary>
internal sealed class Player(Conversation conversation, Transcript transcript, RunPlan plan, Dice dice)
{
    private static readonly TimeSpan PullPatience = TimeSpan.FromSeconds(1);
    private static readonly JsonSerializerOptions Readable = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    public Dictionary<string, int> Counts { get; } = new(StringComparer.Ordinal) { ["scripts"] = 1 };

    /// <summary>Returns the first difference that is not allowed; null for none.</summary>
    public async Task<Finding?> PlayAsync()
    {
        for (var step = 0; step < transcript.Steps.Count; step++)
        {
            if (plan.Servers > 1 && step > 0 && transcript.Steps[step].IsAtRest && dice.OneIn(10))
            {
                await ChangeLeaderAsync();
            }

            var differences = await SettleAsync(step);
            Count("steps");
            var allowed = differences.Select(AllowedDifferences.Find).OfType<AllowedDifference>().Distinct().ToList();
            allowed.ForEach(allowance => Count($"allowed ({allowance.Row})"));
            if (allowed.Exists(static allowance => allowance.EndsScript))
            {
                // The servers are in different states now, so the other values of this answer cannot be judged.
                Count(differences.Exists(static difference => AllowedDifferences.Find(difference) is null) ? "ended with values unjudged" : "ended early");
                return null;
            }

            if (differences.FindAll(static difference => AllowedDifferences.Find(difference) is null) is [var first, ..] wrong)
            {
                return new(first.Kind, string.Join('\n', wrong.Take(8)))
                {
                    History = string.Join('\n', first.Steps.Select(static (earlier, index) =>
                        Finding.Show($"{Conversation.InboxOf(index)} {earlier.Request} -> {earlier.Answers.ToJsonString(Readable)}"))),
                };
            }
        }

        return null;
    }

    private async Task<List<Difference>> SettleAsync(int step)
    {
        var clock = Stopwatch.StartNew();
        while (true)
        {
            var answers = await SendAsync(step);
            var differences = Difference.Between([.. transcript.Steps.Take(step + 1)], answers)
                .Where(difference => plan.Servers == 1 || !difference.IsAt(".num_replicas"))
                .Select(difference => difference with { HasNewLeader = Counts.ContainsKey("new leaders") }).ToList();
            var allowances = differences.ConvertAll(AllowedDifferences.Find);
            if (transcript.Steps[step].Request.Kind != RequestKind.Read || answers.Count != 1 || clock.Elapsed > plan.Timeout
                || !allowances.Contains(null) || allowances.Exists(static allowance => allowance is { EndsScript: true }))
            {
                return differences;
            }

            Count("repeated reads");
            await Task.Delay(20);
        }
    }

    private async Task<JsonArray> SendAsync(int step)
    {
        var (request, expected, _) = transcript.Steps[step];
        await conversation.SendAsync(
            step, request with { Body = request.Body.Replace("\"num_replicas\":1", $"\"num_replicas\":{plan.Servers}", StringComparison.Ordinal) });
        if (request.Kind == RequestKind.Open && expected.Count == 0)
        {
            await AwaitPullAsync(request.Subject.Replace($"{Request.Api}CONSUMER.MSG.NEXT.", "CONSUMER.INFO.", StringComparison.Ordinal));
        }

        List<JsonObject> answers = [];
        while (await conversation.NextAsync(answers.Count < expected.Count ? plan.Timeout : TimeSpan.Zero) is { } answer)
        {
            answers.Add(answer);
        }

        return Conversation.Sort(answers);
    }

    /// <summary>
    /// Waits until a pull that nats-server has left unanswered is settled: it is answered, or waits with nothing to get. Otherwise later steps could overtake
    /// it. A consumer that holds its messages back shows neither, hence the limit.
    /// </summary>
    private async Task AwaitPullAsync(string info)
    {
        var clock = Stopwatch.StartNew();
        while (!conversation.HasAnswer && clock.Elapsed < PullPatience)
        {
            var consumer = await conversation.AskAsync(info);
            if (consumer["error"] is not null || ((int?)consumer["num_waiting"] > 0 && (long?)consumer["num_pending"] == 0))
            {
                return;
            }

            await Task.Delay(20);
        }
    }

    private async Task ChangeLeaderAsync()
    {
        if ((await conversation.AskAsync("STREAM.LEADER.STEPDOWN.S"))["error"] is null)
        {
            Count("new leaders");
            await conversation.AskAsync("STREAM.INFO.S");
        }
    }

    private void Count(string name) => Counts[name] = Counts.GetValueOrDefault(name) + 1;
}
