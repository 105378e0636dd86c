// What nats-server does that Bayou does not copy. Each oddity has its reason, and one of these:
//   avoids   the requests that are left out for it
//   ignores  the fields that are not compared after a request that "begins" it
//   excuses  the requests whose answers may differ
//   amends   changes its answer to what it means
// "before" is the first version that does better, as a number: 210 for 2.10. "since" is the first that differs from the version that Bayou announces.
const is = (operation, { subject }) => subject?.startsWith(`$JS.API.${operation}.`) ?? false;
const has = (header, { headers }) => headers?.[header] !== undefined;
const read = ({ body }) => JSON.parse(body);

/** The consumer that a request changes, and what it is to be. */
function changed(request, { consumers }) {
  const config = is("CONSUMER.DURABLE.CREATE", request) ? read(request).config : {};
  return [consumers.find(({ durable_name }) => durable_name === config.durable_name) ?? {}, config];
}

export const oddities = [
  {
    reason: "a stream that never had a message lists sequence 0 as deleted",
    amends: ({ state }) => state?.deleted?.[0] === 0 && delete state.deleted && delete state.num_deleted,
  },
  {
    reason: "a purge or rollup makes consumers forget what they have given out, and messages of other subjects that they have yet to give out",
    before: 210,
    avoids: (request, { consumers }) => consumers.length > 0 && (is("STREAM.PURGE", request) || has("Nats-Rollup", request)),
  },
  {
    reason: "a purge that keeps some messages counts deleted ones among them, and one up to a deleted message brings that back",
    avoids: (request, { hasGaps }) => hasGaps && is("STREAM.PURGE", request) && (read(request).keep || read(request).seq) && !read(request).filter,
  },
  {
    reason: "once messages are gone, a purge of a subject may find none of its messages",
    before: 210,
    avoids: (request, { hasLess }) => hasLess && is("STREAM.PURGE", request) && read(request).filter,
  },
  {
    reason: "a purge of a stream that never had a message changes the sequence at which it says that it begins",
    avoids: (request, { last }) => last === 0 && is("STREAM.PURGE", request),
  },
  {
    reason: "a purge up to sequence 1 takes everything",
    avoids: (request) => is("STREAM.PURGE", request) && read(request).seq === 1,
  },
  {
    reason: "pending messages are counted too low after a purge",
    begins: (request) => is("STREAM.PURGE", request),
    ignores: ["pending", "num_pending"],
  },
  {
    reason: "after a purge or rollup the floor of acks may count deliveries that still wait for their ack",
    begins: (request) => is("STREAM.PURGE", request) || has("Nats-Rollup", request),
    ignores: ["ack_floor"],
  },
  {
    reason: "a purge of a subject, or a rollup, makes consumers forget messages of other subjects that wait for an ack",
    avoids: (request, { deliveries }) => deliveries.length > 0 && (has("Nats-Rollup", request) || (is("STREAM.PURGE", request) && read(request).filter)),
  },
  {
    reason: "expectations are compared before the id, so a publish that is repeated with both is refused instead of called a duplicate",
    since: 211,
    avoids: (request) => has("Nats-Msg-Id", request) && Object.keys(request.headers).some((name) => name.startsWith("Nats-Expected-Last")),
  },
  {
    reason: "a rollup takes the oldest message of a full stream as well, though it makes room itself",
    avoids: (request, { stream }) => has("Nats-Rollup", request) && (stream.max_msgs > 0 || stream.max_msgs_per_subject > 0),
  },
  {
    reason: "a first limit for the messages of a subject holds for those that come",
    avoids: (request, { stream }) => is("STREAM.UPDATE", request) && stream.max_msgs_per_subject < 0 && read(request).max_msgs_per_subject > 0,
  },
  {
    reason: "consumers are not told of messages that a lower limit of their subjects takes",
    before: 210,
    avoids: (request, { consumers, stream }) =>
      consumers.length > 0 && is("STREAM.UPDATE", request) && read(request).max_msgs_per_subject !== stream.max_msgs_per_subject,
  },
  {
    reason: "a lower limit takes messages of streams that refuse new ones instead",
    before: 210,
    avoids: (request) => is("STREAM.UPDATE", request) && read(request).discard === "new" && read(request).max_msgs > 0,
  },
  {
    reason: "once messages are gone, the last and the next one of a subject may not be found",
    before: 211,
    avoids: (request, { hasLess }) => hasLess && has("Nats-Expected-Last-Subject-Sequence", request),
    excuses: ({ body }, { hasLess }) => hasLess && /last_by_subj|next_by_subj/.test(body),
  },
  {
    reason: "where an ack holds for earlier messages, too, so does the end of a message that is given up or deleted, and one that went out again hides later ones",
    avoids: (request, { consumers }) => consumers.some(({ ack_policy }) => ack_policy === "all")
      && (["-NAK", "+TERM"].includes(request.body) || is("STREAM.MSG.DELETE", request) || is("STREAM.UPDATE", request)),
  },
  {
    reason: "a message that was refused as often as it may be given out counts as pending until somebody asks for the next one",
    avoids: ({ body, delivery }, { deliveries, consumers }) => {
      const { sequence, consumer } = body === "-NAK" ? deliveries[delivery] : {};
      const limit = consumers.find(({ durable_name }) => durable_name === consumer?.durable_name)?.max_deliver;
      return limit > 0 && deliveries.filter((one) => one.sequence === sequence && one.consumer.durable_name === consumer.durable_name).length >= limit;
    },
  },
  {
    reason: "how far a consumer with a filter has looked depends on when it was asked, and so does what another filter brings",
    avoids: (request, scene) => {
      const [before, after] = changed(request, scene);
      return before.filter_subject !== undefined && before.filter_subject !== after.filter_subject;
    },
  },
  {
    reason: "messages that nobody wants any more after a change of a filter stay in streams that keep what is wanted",
    avoids: (request, scene) => {
      const [before, after] = changed(request, scene);
      return scene.stream.retention === "interest" && before.filter_subject !== after.filter_subject;
    },
  },
];
