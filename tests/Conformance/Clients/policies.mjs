// What a client meets whose server was told more than NATS Streaming could be: node policies.mjs <scenario> <port>. The settings are in PolicyServer.cs.
import assert from "node:assert/strict";
import stan from "node-nats-streaming";
import nuid from "nuid";
import { close, publish, subscribe } from "./stan.mjs";
import { once, timeLimit, range, run, silence, soon, unique } from "./support.mjs";

async function connect(port, id = unique("node")) {
  const client = stan.connect("test-cluster", id, { url: `nats://127.0.0.1:${port}`, stanPingInterval: 1_000, connectTimeout: timeLimit });
  await once(client, "connect");
  return client;
}

await run({
  async works_in_order_with_another_standing_by(port) {
    const channel = unique("single.x");
    const [active, standby] = [await connect(port), await connect(port)];
    const join = (client) => subscribe(client, channel, (options) => options.setManualAckMode(true).setMaxInFlight(1), "workers", (message) => message.ack());
    const first = await join(active);
    const second = await join(standby);
    for (const i of range(1, 20)) await publish(active, channel, String(i));
    assert.deepEqual((await first.messages.reach(20)).map((m) => m.getSequence()), range(1, 20));
    assert.equal(second.messages.items.length, 0);

    await close(active);
    for (const i of range(21, 40)) await publish(standby, channel, String(i));
    assert.deepEqual((await second.messages.reach(20)).map((m) => m.getSequence()), range(21, 40));
    await close(standby);
  },

  async finds_what_nobody_could_work_on(port) {
    const channel = unique("poison.x");
    const client = await connect(port);
    const dead = await subscribe(client, "dead.poison", (options) => options.setDeliverAllAvailable());
    const workers = await subscribe(client, channel, (options) => options.setManualAckMode(true).setAckWait(1_000), "workers", (message) => {
      if (message.getData() !== "2") message.ack();
    });
    for (const i of range(1, 3)) await publish(client, channel, String(i));
    const [letter] = await dead.messages.reach(1);
    assert.equal(letter.getData(), "2");
    assert.equal(letter.msg.getReply(), `${channel}?sequence=2&deliveries=2&queue=workers`);
    await publish(client, channel, "4");
    assert.equal((await workers.messages.reach(5)).filter((m) => m.getSequence() === 2).length, 2);
    await close(client);
  },

  async takes_the_place_of_its_former_self(port) {
    const id = unique("node");
    const former = await connect(port, id);
    const lost = once(former, "connection_lost");
    const successor = await connect(port, id);
    await publish(successor, unique("x"), "x");
    await lost;
    await close(successor);
  },

  async reads_many_channels_by_one_subscription(port) {
    const id = unique("node");
    const prefix = unique("wild");
    const read = (client) => subscribe(client, `${prefix}.>`, (options) => options.setDurableName("d").setMaxInFlight(2));
    const of = (messages, channel) => messages.filter((m) => m.getSubject() === `${prefix}.${channel}`).map((m) => m.getSequence());

    // Messages are acknowledged by the client itself: without that, no more than two would come of each channel.
    const client = await connect(port, id);
    const first = await read(client);
    for (const i of range(1, 10)) for (const channel of ["a", "b.c"]) await publish(client, `${prefix}.${channel}`, String(i));
    const seen = await first.messages.reach(20);
    assert.deepEqual([of(seen, "a"), of(seen, "b.c")], [range(1, 10), range(1, 10)]);
    await close(client);

    const publisher = await connect(port);
    for (const channel of ["a", "new"]) await publish(publisher, `${prefix}.${channel}`, "x");
    await close(publisher);
    const again = await connect(port, id);
    const second = await read(again);
    const rest = await second.messages.reach(2);
    assert.deepEqual([of(rest, "a"), of(rest, "new")], [[11], [1]]);
    second.unsubscribe();
    await once(second, "unsubscribed");
    await close(again);
  },

  async leaves_to_others_what_nobody_has_worked_off(port) {
    const channel = unique("work.x");
    const client = await connect(port);
    const worker = await subscribe(client, channel, (options) => options.setManualAckMode(true).setDurableName("d"), "workers", (message) => {
      if (message.getSequence() !== 3) message.ack();
    });
    for (const i of range(1, 5)) await publish(client, channel, String(i));
    await worker.messages.reach(5);

    // Acks travel by themselves: whoever comes a moment too early begins with a message that is about to go.
    const beginsWith = async () => {
      const reader = await subscribe(client, channel, (options) => options.setDeliverAllAvailable());
      const [first] = await reader.messages.reach(1);
      reader.unsubscribe();
      await once(reader, "unsubscribed");
      return first.getSequence();
    };
    await soon((async () => {
      while (await beginsWith() !== 3) await silence(100);
    })(), "the end of what was acknowledged");
    await close(client);
  },

  async publishes_again_under_the_same_guid(port) {
    const channel = unique("once.x");
    const client = await connect(port);
    const next = nuid.next;
    nuid.next = () => channel;
    for (const _ of range(1, 3)) assert.equal(await publish(client, channel, "once"), channel);
    nuid.next = next;
    await publish(client, channel, "other");
    const all = await subscribe(client, channel, (options) => options.setDeliverAllAvailable());
    assert.deepEqual((await all.messages.reach(2)).map((m) => m.getData()), ["once", "other"]);
    await close(client);
  },

  async gets_messages_when_they_are_due(port) {
    const channel = unique("late.x");
    const client = await connect(port);
    const ages = [];
    const all = await subscribe(client, channel, (options) => options.setDeliverAllAvailable(), undefined, (message) => {
      ages.push(Date.now() - message.getTimestamp().getTime());
    });
    for (const i of range(1, 10)) await publish(client, channel, String(i));
    assert.deepEqual((await all.messages.reach(10)).map((m) => m.getSequence()), range(1, 10));
    // The client rounds timestamps.
    assert.ok(ages.every((age) => age >= 1_499), `they came after ${ages} ms`);
    await close(client);
  },
});
