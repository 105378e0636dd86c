// A service that decides who may log in (auth callout), and clients about whom it is asked: node callouts.mjs <scenario> <port>. Their server is in
// CalloutTests.cs.
import assert from "node:assert/strict";
import * as jwt from "@nats-io/jwt";
import { wsconnect } from "@nats-io/nats-core";
import { connect, credsAuthenticator } from "@nats-io/transport-node";
import { Collector, patiently, run } from "./support.mjs";

globalThis.WebSocket ??= (await import("ws")).WebSocket;

const { env } = process;
const issuer = jwt.fromSeed(new TextEncoder().encode(env.BAYOU_ISSUER));
const text = (bytes) => new TextDecoder().decode(bytes);
const open = (options) => connect({ reconnect: false, ...options });

/** Answers requests with what decide() makes of them: a JWT, or an error with the reason. */
async function serve(options, decide, curve) {
  const service = await open(options);
  service.asked = [];
  service.subscribe("$SYS.REQ.USER.AUTH", {
    callback: async (_, message) => {
      const key = message.headers?.get("Nats-Server-Xkey");
      const { iss, aud, nats: request } = jwt.decode(text(curve ? curve.open(message.data, key) : message.data));
      assert.deepEqual([iss, aud, request.server_id.xkey], [request.server_id.id, "nats-authorization-request", key || undefined]);
      service.asked.push(request);
      let answer;
      try {
        answer = { jwt: await decide(request) };
      } catch (error) {
        answer = { error: error.message };
      }

      const response = await jwt.encodeAuthorizationResponse(request.user_nkey, request.server_id.id, issuer, answer, {});
      message.respond(curve ? curve.seal(new TextEncoder().encode(response), key) : response);
    },
  });
  await service.flush();
  return service;
}

/** Where a client is, as whom, and what it may publish. */
async function describe(client) {
  const { data } = (await client.request("$SYS.REQ.USER.INFO", "", patiently)).json();
  await client.close();
  return [data.account, data.user, data.permissions?.publish?.allow];
}

const refused = (options) => assert.rejects(open(options), /Authorization Violation/i);

await run({
  async decides_about_a_leaf(port) {
    const curve = jwt.fromSeed(new TextEncoder().encode(env.BAYOU_CURVE));
    const service = await serve({ port, user: "auth", pass: "p" }, ({ user_nkey, connect_opts: { user } }) =>
      jwt.encodeUser(user, user_nkey, issuer, user === "harbour" ? { pub: { allow: ["sales.>"], deny: [] } } : {}, { aud: "SHOP" }), curve);
    const [centre, till, heard] = [await open({ port, user: "ann", pass: "ann" }), await open({ port: Number(env.BAYOU_LEAF) }), new Collector()];
    centre.subscribe("*.harbour", { callback: (_, message) => heard.add(message.subject) });

    const publishing = setInterval(() => ["prices.harbour", "sales.harbour"].forEach((subject) => till.publish(subject)), 50);
    await heard.reach(3).finally(() => clearInterval(publishing));

    assert.deepEqual([...new Set(heard.items)], ["sales.harbour"]);
    assert.equal(service.asked.find(({ connect_opts: { user } }) => user === "harbour").client_info.kind, "Leafnode");
    await Promise.all([service, centre, till].map((client) => client.close()));
  },

  async decides_about_configured_accounts(port) {
    const curve = jwt.fromSeed(new TextEncoder().encode(env.BAYOU_CURVE));
    const service = await serve({ port, user: "auth", pass: "p" }, ({ user_nkey, connect_opts: { user, pass, auth_token } }) => {
      if (auth_token !== "t" && pass !== user) throw new Error("wrong password");
      const rights = { pub: { allow: ["$SYS.REQ.USER.INFO"], deny: [] } };
      return jwt.encodeUser(user ?? "guest", user_nkey, issuer, rights, { aud: user === "lost" ? "NOWHERE" : "SHOP" });
    }, curve);

    const allowed = ["$SYS.REQ.USER.INFO"];
    assert.deepEqual(await describe(await open({ port, user: "ann", pass: "ann" })), ["SHOP", "ann", allowed]);
    assert.deepEqual(await describe(await open({ port, token: "t" })), ["SHOP", "guest", allowed]);
    assert.deepEqual(await describe(await wsconnect({ servers: `ws://127.0.0.1:${env.BAYOU_WEBSOCKET}`, user: "bob", pass: "bob" })), ["SHOP", "bob", allowed]);
    assert.deepEqual(service.asked.map(({ client_info: { type, user } }) => [type, user]), [["nats", "ann"], ["nats", "[REDACTED]"], ["websocket", "bob"]]);

    await refused({ port, user: "ann", pass: "wrong" });
    await refused({ port, user: "lost", pass: "lost" });
    assert.equal(service.asked.length, 5);

    // The service is not asked about itself, and nobody beside the server may ask it.
    await refused({ port, user: "auth", pass: "wrong" });
    const other = await open({ port, user: "auth", pass: "p" });
    await assert.rejects(other.request("$SYS.REQ.USER.AUTH"));
    assert.equal(service.asked.length, 5);
  },

  async decides_about_accounts_of_an_operator(port) {
    const credentials = (name) => ({ port, authenticator: credsAuthenticator(new TextEncoder().encode(env[name])) });
    const signer = jwt.fromSeed(new TextEncoder().encode(env.BAYOU_SIGNER));
    const service = await serve(credentials("BAYOU_SERVICE"), ({ user_nkey, connect_opts: { name } }) => name === "scoped"
      ? jwt.encodeUser(name, user_nkey, env.BAYOU_TENANT, {}, { signer, scopedUser: true })
      : jwt.encodeUser(name, user_nkey, jwt.fromSeed(new TextEncoder().encode(env[name]))));

    const guest = credentials("BAYOU_GUEST");
    assert.deepEqual(await describe(await open({ ...guest, name: "scoped" })), [env.BAYOU_TENANT, "scoped", ["$SYS.REQ.USER.INFO", "scoped.>"]]);
    assert.deepEqual(await describe(await open({ ...guest, name: "BAYOU_ISSUER" })), [issuer.getPublicKey(), "BAYOU_ISSUER", undefined]);

    // An account that this one has not named.
    await refused({ ...guest, name: "BAYOU_STRANGER" });
    assert.equal(service.asked.length, 3);
  },
});
