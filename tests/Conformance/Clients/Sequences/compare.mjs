// Sends the same random requests to Bayou and to a nats-server, and prints the first difference of each seed with the last requests before it.
//   node compare.mjs <seed, which shows all its requests, or first-last> <port of Bayou> <port of nats-server>
import { isDeepStrictEqual } from "node:util";
import { oddities } from "./oddities.mjs";
import { Dice, Scene } from "./requests.mjs";
import { Server } from "./server.mjs";

const steps = 100;
const sideBySide = 8;
/** For so long servers may work on what they have already answered. */
const settling = 5_000;

const [seeds, ...ports] = process.argv.slice(2);
const [first, last = first] = seeds.split("-").map(Number);
const shown = first === last ? steps : 15;
const connections = await Promise.all(ports.map((port) => Server.connect([port])));
const [major, minor] = connections[1].info.version.split(".").map(Number);
const known = oddities.filter(({ since = 0, before = Infinity }) => since <= major * 100 + minor && major * 100 + minor < before);

let next = first;
let differences = 0;
await Promise.all(Array.from({ length: sideBySide }, async () => {
  while (next <= last) {
    const seed = next++;
    const difference = await findDifference(new Scene(new Dice(seed), `S${seed}`));
    if (difference) differences++;
    if (difference) console.log(`Seed ${seed}:\n${difference}\n`);
  }
}));
console.log(`${last - first + 1} sequences, ${differences} with a difference`);
process.exit(differences > 0 ? 1 : 0);

async function findDifference(scene) {
  const [bayou, other] = connections.map((connection) => new Server(connection));
  const past = [];
  const ignored = new Set();
  const beginning = scene.begin();
  while (past.length < steps) {
    const request = beginning[past.length] ?? scene.next();
    if (known.some(({ avoids }) => avoids?.(request, scene))) continue;
    past.push(request);
    known.filter(({ begins }) => begins?.(request)).forEach(({ ignores }) => ignores.forEach((field) => ignored.add(field)));

    const answer = await bayou.ask(request);
    // Old servers do not always say that there is no more; if there is, their consumers show it below.
    const expected = await other.ask(request, answer.length);
    const isExcused = known.some(({ excuses }) => excuses?.(request, scene));
    // The state is compared when both have settled.
    if (!isExcused && !areEqual(answer, expected, new Set([...ignored, "state"]))) return describe(beginning.length, past, answer, expected);
    scene.learn(request, answer);
    if (past.length < beginning.length) continue;

    for (const question of scene.inspect()) {
      const begun = Date.now();
      let states;
      do states = await Promise.all([bayou.ask(question), other.ask(question)]);
      while (!areEqual(...states, ignored) && Date.now() - begun < settling);
      if (!areEqual(...states, ignored)) return describe(beginning.length, [...past, question], ...states);
      scene.learn(question, states[0]);
    }
  }

  await Promise.all([bayou, other].map((server) => server.ask(scene.end())));
}

function areEqual(one, two, ignored) {
  known.forEach(({ amends }) => amends?.(two ?? {}));
  const compared = (answer) => JSON.parse(JSON.stringify(answer, (name, value) => (ignored.has(name) ? undefined : value)));
  return isDeepStrictEqual(compared(one), compared(two));
}

/** The first requests say what the stream and its consumers are, the last ones what led to the difference. */
function describe(beginning, past, answer, expected) {
  const lines = past.map(({ subject, delivery, headers, body }, i) =>
    `  ${i + 1}. ${subject ?? `reply subject of delivery ${delivery + 1}`} ${headers ? JSON.stringify(headers) : ""} ${body ?? ""}`);
  const hidden = lines.length - beginning - shown;
  if (hidden > 0) lines.splice(beginning, hidden, "  ...");
  return [...lines, `  Bayou:       ${JSON.stringify(answer)}`, `  nats-server: ${JSON.stringify(expected)}`].join("\n");
}
