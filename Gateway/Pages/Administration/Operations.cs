using Bayou.Grains.Interfaces.Administration;

namespace Bayou.Gateway.Pages.Administration;

/// <summary>
/// The table of administrative operations. The HTTP routes, the subjects of the client port, the requests of the commands, <c>openapi.json</c> and the list in
/// the manual all follow from it. A row has the type of the request, the <see cref="OperationKind"/>, the name, the right that the client port asks for, a
/// description, and the method that does the work.
/// </summary>
public static class Operations
{
    // These fields come first, since the rows use them while they are made.
    private static readonly OrderedDictionary<string, Operation> BySubject = new(StringComparer.Ordinal);
    private static readonly AdministratorRight Administrators = new();
    private static readonly UserRight UnrestrictedUsers = new([]);

    public static IReadOnlyList<Operation> All { get; } = BySubject.Values;

    public static Operation<ClusterQuery> ShowCluster { get; } = Page(
        "cluster", Administrators, "The servers of the cluster",
        static (ClusterEndpoints cluster, ClusterQuery query) => cluster.ReadClusterAsync(query));

    public static Operation<GroupsQuery> ListGroups { get; } = Page(
        "groups", Administrators, "The groups and their replicas",
        static (ClusterEndpoints cluster, GroupsQuery query) => cluster.ReadGroupsAsync(query));

    public static Operation<ActionRequest> TransferLeader { get; } = Action(
        "cluster/transfer", Administrators, "Have another node lead a group",
        static (ClusterEndpoints cluster, ActionRequest request) => cluster.TransferAsync(request));

    public static Operation<ActionRequest> DrainNode { get; } = Action(
        "cluster/drain", Administrators, "Have a node lead nothing until it is added again",
        static (ClusterEndpoints cluster, ActionRequest request) => cluster.DrainAsync(request));

    public static Operation<ActionRequest> AddNode { get; } = Action(
        "cluster/add", Administrators, "Have a node take part in full",
        static (ClusterEndpoints cluster, ActionRequest request) => cluster.AddAsync(request));

    public static Operation<ActionRequest> RemoveNode { get; } = Action(
        "cluster/remove", Administrators, "Move everything that a node has to others, then take it out",
        static (ClusterEndpoints cluster, ActionRequest request) => cluster.RemoveAsync(request));

    public static Operation<ActionRequest> Balance { get; } = Action(
        "cluster/balance", Administrators, "Spread replicas over the zones and evenly over the nodes",
        static (ClusterEndpoints cluster, ActionRequest request) => cluster.BalanceAsync(request));

    public static Operation<NoQuery> ListRegions { get; } = Page(
        "regions", Administrators, "The other clusters of a super-cluster, and this server's connections to them",
        static (RegionEndpoints regions, NoQuery _) => regions.ListRegionsAsync());

    public static Operation<HomesQuery> ListHomes { get; } = Page(
        "homes", Administrators, "The streams of a super-cluster, each with its cluster",
        static (RegionEndpoints regions, HomesQuery query) => regions.ListHomesAsync(query));

    public static Operation<SummaryQuery> ShowSummary { get; } = Page(
        "summary", UsersAllowed("STREAM.LIST"), "Totals of all streams and channels",
        static (ListEndpoints lists, SummaryQuery query) => lists.SummarizeAsync(query));

    public static Operation<StreamsQuery> ListStreams { get; } = Page(
        "streams", UsersAllowed("STREAM.LIST"), "The streams",
        static (ListEndpoints lists, StreamsQuery query) => lists.ListStreamsAsync(query));

    public static Operation<ConsumersQuery> ListConsumers { get; } = Page(
        "consumers", UsersAllowed("CONSUMER.LIST.stream"), "The consumers",
        static (ListEndpoints lists, ConsumersQuery query) => lists.ListConsumersAsync(query));

    public static Operation<StreamQuery> ShowStream { get; } = Page(
        "stream", UsersAllowed("STREAM.INFO.stream"), new("A stream with its history", MayRefuse: true),
        static (StreamEndpoints streams, StreamQuery query) => streams.ReadAsync(query));

    public static Operation<StreamConfigRequest> CreateStream { get; } = Action(
        "streams/create", UsersAllowed("STREAM.CREATE.stream"), "Create a stream",
        static (StreamEndpoints streams, StreamConfigRequest request) => streams.CreateAsync(request));

    public static Operation<StreamConfigRequest> UpdateStream { get; } = Action(
        "streams/update", UsersAllowed("STREAM.INFO.stream", "STREAM.UPDATE.stream"), "Change settings of a stream",
        static (StreamEndpoints streams, StreamConfigRequest request) => streams.UpdateAsync(request));

    public static Operation<PurgeStreamRequest> PurgeStream { get; } = Action(
        "streams/purge", UsersAllowed("STREAM.INFO.stream", "STREAM.PURGE.stream"), "Remove messages of a stream",
        static (StreamEndpoints streams, PurgeStreamRequest request) => streams.PurgeAsync(request));

    public static Operation<StreamRequest> DeleteStream { get; } = Action(
        "streams/delete", UsersAllowed("STREAM.INFO.stream", "STREAM.DELETE.stream"), "Delete a stream with its messages and consumers",
        static (StreamEndpoints streams, StreamRequest request) => streams.DeleteAsync(request));

    public static Operation<ConsumerQuery> ShowConsumer { get; } = Contents(
        "consumer", UsersAllowed("CONSUMER.INFO.stream.consumer", "STREAM.MSG.GET.stream"), new("A consumer, why it is late, and its clients", MayRefuse: true),
        static (ConsumerEndpoints consumers, ConsumerQuery query) => consumers.ReadAsync(query));

    public static Operation<ConsumerConfigRequest> CreateConsumer { get; } = Action(
        "consumers/create", UsersAllowed("CONSUMER.CREATE.stream.consumer"), "Create a durable consumer",
        static (ConsumerEndpoints consumers, ConsumerConfigRequest request) => consumers.CreateAsync(request));

    public static Operation<ConsumerConfigRequest> UpdateConsumer { get; } = Action(
        "consumers/update", UsersAllowed("CONSUMER.INFO.stream.consumer", "CONSUMER.CREATE.stream.consumer"), "Change settings of a consumer",
        static (ConsumerEndpoints consumers, ConsumerConfigRequest request) => consumers.UpdateAsync(request));

    public static Operation<PauseConsumerRequest> PauseConsumer { get; } = Action(
        "consumers/pause", UsersAllowed("CONSUMER.INFO.stream.consumer", "CONSUMER.PAUSE.stream.consumer"), "Pause a consumer, or end its pause",
        static (ConsumerEndpoints consumers, PauseConsumerRequest request) => consumers.PauseAsync(request));

    public static Operation<ConsumerRequest> DeleteConsumer { get; } = Action(
        "consumers/delete", UsersAllowed("CONSUMER.INFO.stream.consumer", "CONSUMER.DELETE.stream.consumer"), "Delete a consumer with its position",
        static (ConsumerEndpoints consumers, ConsumerRequest request) => consumers.DeleteAsync(request));

    public static Operation<DeadLettersQuery> ListDeadLetters { get; } = Contents(
        "dead_letters", UnrestrictedUsers, new("The dead letters of a consumer", MayRefuse: true),
        static (DeadLetterEndpoints letters, DeadLettersQuery query) => letters.ReadAsync(query));

    public static Operation<DeadLettersRequest> ResendDeadLetters { get; } = Action(
        "dead_letters/resend", UnrestrictedUsers, "Send dead letters again to their consumer, which deletes them once they are finished",
        static (DeadLetterEndpoints letters, DeadLettersRequest request) => letters.ResendAsync(request));

    public static Operation<DeadLettersRequest> DropDeadLetters { get; } = Action(
        "dead_letters/drop", UnrestrictedUsers, "Delete dead letters, and let their keys go on",
        static (DeadLetterEndpoints letters, DeadLettersRequest request) => letters.DropAsync(request));

    public static Operation<MessagesQuery> ListMessages { get; } = Contents(
        "messages", UsersAllowed("STREAM.MSG.GET.stream"), new("Messages that a stream or channel holds", "Without from, before and since the newest ones."),
        static (MessageEndpoints messages, MessagesQuery query) => messages.ReadAsync(query));

    public static Operation<PayloadQuery> ReadPayload { get; } = Contents(
        "messages/payload", UsersAllowed("STREAM.MSG.GET.stream"), "The whole content of a message",
        static (MessageEndpoints messages, PayloadQuery query) => messages.ReadPayloadAsync(query));

    public static Operation<ResendRequest> ResendMessages { get; } = Action(
        "messages/resend", UnrestrictedUsers, "Publish messages again, each time it is asked; dead letters go to where they came from",
        static (MessageResend messages, ResendRequest request) => messages.ExecuteAsync(request));

    public static Operation<ChannelsQuery> ListChannels { get; } = Page(
        "channels", UnrestrictedUsers, "The channels",
        static (ChannelEndpoints channels, ChannelsQuery query) => channels.ReadChannelsAsync(query));

    public static Operation<SubscriptionsQuery> ListSubscriptions { get; } = Page(
        "subscriptions", UnrestrictedUsers, "The subscriptions, queue groups and durables",
        static (ChannelEndpoints channels, SubscriptionsQuery query) => channels.ReadSubscriptionsAsync(query));

    public static Operation<CreateChannelRequest> CreateChannel { get; } = Action(
        "channels/create", Administrators, "Create a channel",
        static (ChannelEndpoints channels, CreateChannelRequest request) => channels.CreateAsync(request));

    public static Operation<PublishMessageRequest> PublishToChannel { get; } = Action(
        "channels/publish", Administrators, "Publish a message to a channel that is there",
        static (ChannelEndpoints channels, PublishMessageRequest request) => channels.PublishAsync(request));

    public static Operation<PurgeChannelRequest> PurgeChannel { get; } = Action(
        "channels/purge", Administrators, "Remove messages of a channel",
        static (ChannelEndpoints channels, PurgeChannelRequest request) => channels.PurgeAsync(request));

    public static Operation<DeleteChannelRequest> DeleteChannel { get; } = Action(
        "channels/delete", Administrators, "Delete a channel",
        static (ChannelEndpoints channels, DeleteChannelRequest request) => channels.DeleteAsync(request));

    public static Operation<DeleteMessageRequest> DeleteMessage { get; } = Action(
        "channels/delete_message", Administrators, "Delete one message of a channel",
        static (ChannelEndpoints channels, DeleteMessageRequest request) => channels.DeleteMessageAsync(request));

    public static Operation<DeleteDurableRequest> DeleteDurable { get; } = Action(
        "channels/delete_durable", Administrators, "Delete a durable",
        static (ChannelEndpoints channels, DeleteDurableRequest request) => channels.DeleteDurableAsync(request));

    public static Operation<MoveDurableRequest> MoveDurable { get; } = Action(
        "channels/move_durable", Administrators, "Have a durable go on with another message",
        static (ChannelEndpoints channels, MoveDurableRequest request) => channels.MoveDurableAsync(request));

    public static Operation<PagedQuery> ListBuckets { get; } = Page(
        "buckets", Administrators, "The key-value buckets",
        static (BucketEndpoints buckets, PagedQuery query) => buckets.ListAsync(query));

    public static Operation<KeysQuery> ListKeys { get; } = Contents(
        "buckets/keys", Administrators, new("Keys of a bucket with their newest values", "In the order of the keys."),
        static (BucketEndpoints buckets, KeysQuery query) => buckets.ReadKeysAsync(query));

    public static Operation<RevisionsQuery> ListRevisions { get; } = Contents(
        "buckets/revisions", Administrators, new("All revisions that a bucket has of a key", "The oldest first."),
        static (BucketEndpoints buckets, RevisionsQuery query) => buckets.ReadRevisionsAsync(query));

    public static Operation<PutKeyRequest> PutKey { get; } = Action(
        "buckets/put", Administrators, "Create a key, or change its value",
        static (BucketEndpoints buckets, PutKeyRequest request) => buckets.PutAsync(request));

    public static Operation<DeleteKeyRequest> DeleteKey { get; } = Action(
        "buckets/delete_key", Administrators, "Delete a key",
        static (BucketEndpoints buckets, DeleteKeyRequest request) => buckets.DeleteAsync(request));

    public static Operation<PagedQuery> ListObjectStores { get; } = Page(
        "object_stores", Administrators, "The object stores",
        static (ObjectEndpoints stores, PagedQuery query) => stores.ListAsync(query));

    public static Operation<ObjectsQuery> ListObjects { get; } = Contents(
        "object_stores/objects", Administrators, "Objects of a store",
        static (ObjectEndpoints stores, ObjectsQuery query) => stores.ReadAsync(query));

    public static Operation<ObjectQuery> ReadObject { get; } = Contents(
        "object_stores/content", Administrators, new("The content of an object", "The answer is cut off if the content is not as it was stored."),
        static (ObjectEndpoints stores, ObjectQuery query) => stores.OpenAsync(query));

    public static Operation<ClientsQuery> ListClients { get; } = Page(
        "clients", UnrestrictedUsers, "The clients of all servers and gateways",
        static (ClientEndpoints clients, ClientsQuery query) => clients.ListAsync(query));

    public static Operation<CloseClientRequest> CloseClient { get; } = Action(
        "clients/close", Administrators, "Close a connection, or end a session",
        static (ClientEndpoints clients, CloseClientRequest request) => clients.CloseAsync(request));

    public static Operation<NoQuery> ShowMirror { get; } = Page(
        "mirror", Administrators, "The channels and streams that are copied from another server",
        static (MirrorEndpoints mirror, NoQuery _) => mirror.ReadAsync());

    public static Operation<FinishMirrorRequest> FinishMirror { get; } = Action(
        "mirror/finish", Administrators, "Have clients publish here from now on, and take over the durables and consumers of the other server",
        static (MirrorEndpoints mirror, FinishMirrorRequest request) => mirror.FinishAsync(request));

    public static Operation<BackupFileQuery> Backup { get; } = File(
        "backup", Administrators,
        new("Messages and durables, for bayou restore", "The file is whole if the answer is. Its last bytes are those of the part that ends it."),
        static (BackupEndpoints backups, BackupFileQuery query) => backups.WriteAsync(query));

    public static Operation<BackupListQuery> ListForBackup { get; } = File(
        "backup/list", Administrators, "What a generation of backups is to save",
        static (BackupEndpoints backups, BackupListQuery query) => backups.ListAsync(query));

    public static Operation<BackupStateQuery> CaptureForBackup { get; } = File(
        "backup/state", Administrators, "The state of one channel, for a generation of backups",
        static (BackupEndpoints backups, BackupStateQuery query) => backups.CaptureAsync(query));

    public static Operation<BackupMessagesQuery> ReadForBackup { get; } = File(
        "backup/messages", Administrators, "Some messages as they are stored, for a generation of backups",
        static (BackupEndpoints backups, BackupMessagesQuery query) => backups.ReadAsync(query));

    public static Operation<BackupReleaseQuery> ReleaseBackup { get; } = File(
        "backup/release", Administrators, "Let go of what was pinned for a generation of backups",
        static (BackupEndpoints backups, BackupReleaseQuery query) => backups.ReleaseAsync(query));

    public static Operation<BackupSavedRequest> NoteBackup { get; } = Action(
        "backup/saved", Administrators, "Note that a backup of everything is saved",
        static (BackupEndpoints backups, BackupSavedRequest request) => backups.NoteSavedAsync(request));

    public static Operation<RestorePortion> Restore { get; } = Action(
        "restore", Administrators, "Restore the next bytes of the backup of one stream",
        static (BackupEndpoints backups, RestorePortion request) => backups.RestoreAsync(request));

    public static Operation<NoQuery> CountKeys { get; } = Contents(
        "keys", Administrators, "Read all messages, and count them by their encryption keys",
        static (BackupEndpoints backups, NoQuery _) => backups.CountKeysAsync());

    /// <summary>Finds an operation by its <see cref="Operation.Subject"/>.</summary>
    internal static Operation? Find(string subject) => BySubject.TryGetValue(subject, out var operation) ? operation : null;

    /// <summary>
    /// Whether an operation has no deadline. These go through many messages, one step after the other, except for the deletion of a channel: that may wait
    /// for a leader in vain, and then does without one.
    /// </summary>
    internal static bool IsLong(Operation operation) => operation.Kind == OperationKind.File
        || operation == Restore || operation == CountKeys || operation == FinishMirror || operation == ResendMessages
        || operation == ResendDeadLetters || operation == DropDeadLetters || operation == PurgeChannel || operation == DeleteChannel;

    /// <summary>Unrestricted users, and those whose permissions allow these requests to JetStream.</summary>
    private static UserRight UsersAllowed(params string[] requests) => new(requests);

    private static Operation<TQuery> Page<TOwner, TQuery, TReport>(
        string name, IRight<TQuery> right, OperationText text, Func<TOwner, TQuery, Task<TReport>> read)
        where TQuery : class
        where TReport : Report => Add(new Operation<TQuery>(OperationKind.Page, name, right, OperationHandler.Of(read), text));

    /// <summary>The answer is a <see cref="Report"/> or a <see cref="Download"/>.</summary>
    private static Operation<TQuery> Contents<TOwner, TQuery, TAnswer>(
        string name, IRight<TQuery> right, OperationText text, Func<TOwner, TQuery, Task<TAnswer>> read)
        where TQuery : class
        where TAnswer : class => Add(new Operation<TQuery>(OperationKind.Contents, name, right, OperationHandler.Of(read), text));

    private static Operation<TQuery> File<TOwner, TQuery>(string name, IRight<TQuery> right, OperationText text, Func<TOwner, TQuery, Task<Download>> read)
        where TQuery : class => Add(new Operation<TQuery>(OperationKind.File, name, right, OperationHandler.Of(read), text));

    private static Operation<TBody> Action<TOwner, TBody>(string name, IRight<TBody> right, OperationText text, Func<TOwner, TBody, Task<AdminResult>> act)
        where TBody : ActionBody => Add(new Operation<TBody>(OperationKind.Action, name, right, OperationHandler.Of(act), text));

    private static Operation<TRequest> Add<TRequest>(Operation<TRequest> operation)
        where TRequest : class
    {
        BySubject.Add(operation.Subject, operation);
        return operation;
    }
}
