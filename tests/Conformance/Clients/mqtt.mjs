// node mqtt.mjs TOPIC URL...: the client for MQTT from npm, in both versions at each address.
import assert from "node:assert/strict";
import mqtt from "mqtt";

const [topic, ...urls] = process.argv.slice(2);
let count = 0;
for (const url of urls) {
  for (const protocolVersion of [4, 5]) {
    const client = await mqtt.connectAsync(url, { protocolVersion, reconnectPeriod: 0 });
    await client.subscribeAsync(`${topic}/+`, { qos: 2 });
    for (const qos of [0, 1, 2]) {
      const arrival = new Promise((resolve) => client.once("message", (_topic, _payload, packet) => resolve(packet)));
      await client.publishAsync(`${topic}/a`, `${qos}`, { qos, properties: { userProperties: { unit: "°C" } } });
      const packet = await arrival;
      assert.deepEqual([packet.qos, `${packet.payload}`], [qos, `${qos}`]);
      assert.equal(packet.properties?.userProperties?.unit, protocolVersion === 5 ? "°C" : undefined);
    }

    await client.endAsync();
    count++;
  }
}

console.log(`${count} conversations`);
