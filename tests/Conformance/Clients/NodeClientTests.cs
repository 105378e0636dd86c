using Bayou.Conformance.Streaming;
using Xunit;

namespace Bayou.Conformance.Clients;

/// <summary>Clients from npm, used as their users do.</summary>
[Trait("Features", "W1 W2 W14 W23 D1 D4 D8 D9 D16 D22 C13 C16 C17 C18")]
public sealed class NodeClientTests(StreamingServer server, PolicyServer policies, NodePrograms programs)
{
    [Theory]
    [InlineData("publishes_and_reads_10000")]
    [InlineData("closes_and_resumes_a_durable")]
    [InlineData("shares_a_queue_group")]
    [InlineData("redelivers_what_is_not_acknowledged")]
    [InlineData("unsubscribes_a_durable_for_good")]
    [InlineData("keeps_max_in_flight")]
    [InlineData("starts_at_every_position")]
    [InlineData("refuses_a_second_client_of_the_same_id")]
    [InlineData("notices_a_wrong_cluster_id")]
    public async Task Node_nats_streaming(string scenario) => await programs.RunAsync("streaming.mjs", scenario, (await server.GetAsync()).Port);

    [Theory]
    [InlineData("works_in_order_with_another_standing_by")]
    [InlineData("leaves_to_others_what_nobody_has_worked_off")]
    [InlineData("publishes_again_under_the_same_guid")]
    [InlineData("gets_messages_when_they_are_due")]
    [InlineData("takes_the_place_of_its_former_self")]
    [InlineData("reads_many_channels_by_one_subscription")]
    [InlineData("finds_what_nobody_could_work_on")]
    [Trait("Stage", "extended")]
    public async Task Node_nats_streaming_where_policies_are_set(string scenario) =>
        await programs.RunAsync("policies.mjs", scenario, (await policies.GetAsync()).Port);

    [Theory]
    [MemberData(nameof(CoreScenarios))]
    public async Task Nats(string scenario) => await programs.RunAsync("core.mjs", "nats/" + scenario, (await server.GetAsync()).Port);

    [Theory]
    [MemberData(nameof(CoreScenarios))]
    public async Task Nats_io_transport_node(string scenario) =>
        await programs.RunAsync("core.mjs", "transport-node/" + scenario, (await server.GetAsync()).Port);

    public static TheoryData<string> CoreScenarios =>
    [
        "answers_requests",
        "gives_each_message_to_one_member_of_a_queue",
        "matches_wildcards",
        "carries_headers",
        "says_at_once_that_nobody_answers",
        "drains",
        "unsubscribes_after_a_number_of_messages",
        "carries_a_megabyte",
    ];
}
