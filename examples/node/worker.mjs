// A worker of a Dunlin consumer group, with only the standard library.
//
//   node worker.mjs GROUP [URL ...]
//
// It works in rounds of a few seconds: sync, then tail each part up to a watermark. A round must end
// within the lease, so a slow handler needs a longer lease, or a loop of its own for the syncs.
// With authentication, set DUNLIN_USER, DUNLIN_PASSWORD and NODE_EXTRA_CA_CERTS.
import { randomInt, randomUUID } from "node:crypto";
import { hostname } from "node:os";
import { setTimeout as sleep } from "node:timers/promises";

/** @typedef {{part: number, token: string, after: string, give_up?: boolean}} Part */
/** @typedef {{part: number, token: string, after: string, release?: boolean}} Commit */
/** @typedef {{prefix: string, type: string, r: string, of: number, valid_seconds: number, sync_seconds: number, parts: Part[]}} Grants */

/**
 * Your work goes here. After a crash, an event may come again.
 * @param {string} event in JSON; JSON.parse would round its integers above 2^53
 * @returns {Promise<void>}
 */
function handle(event) {
  return new Promise((resolve, reject) => process.stdout.write(event + "\n", (error) => (error ? reject(error) : resolve())));
}

const [group, ...urls] = process.argv.slice(2);
const nodes = urls.length > 0 ? urls : ["http://127.0.0.1:7480"];
const worker = `${hostname()}/${randomUUID().slice(-12)}`;
let seq = 0;
let stopping = false;

/** @returns {number} seconds of a clock that does not jump */
const now = () => performance.now() / 1000;

/** @type {(part: Part) => Commit} */
const commitOf = ({ part, token, after, give_up }) => ({ part, token, after, release: give_up });

/** @type {(message: string) => never} */
const fail = (message) => {
  console.error(message);
  process.exit(1);
};

/** @type {(path: string, seconds: number, body?: object) => Promise<Response>} */
function request(path, seconds, body) {
  const { DUNLIN_USER: user, DUNLIN_PASSWORD: password = "" } = process.env;
  const headers = new Headers({ "Content-Type": "application/json" });
  if (user) {
    headers.set("Authorization", "Basic " + Buffer.from(`${user}:${password}`).toString("base64"));
  }
  const signal = AbortSignal.timeout(Math.ceil(seconds * 1000));
  return fetch(nodes[randomInt(nodes.length)] + path, { method: body ? "POST" : "GET", headers, body: JSON.stringify(body), signal });
}

/**
 * Returns the worker's grants, and when their request was sent.
 * @type {(parts: Commit[], leave: boolean) => Promise<{grants: Grants, sent: number}>}
 */
async function sync(parts, leave) {
  seq++;
  for (let attemptsToStop = 5; attemptsToStop > 0; attemptsToStop -= stopping ? 1 : 0) {
    const sent = now();
    try {
      const response = await request(`/v1/groups/${encodeURIComponent(group)}/sync`, 10, { worker, seq, parts, leave });
      const text = await response.text();
      if (response.ok) {
        return { grants: JSON.parse(text), sent };
      }
      if (response.status < 500 && response.status !== 429) {
        fail(text);
      }
      console.error(`sync: ${text}`);
    } catch (error) {
      console.error(`sync: ${error}`);
    }
    await sleep(1000);
  }
  return fail("the last commit has failed, so some events will come again");
}

/**
 * @param {Response} response
 * @returns {AsyncGenerator<string>} its complete lines
 */
async function* lines(response) {
  if (!response.ok || !response.body) {
    throw new Error(await response.text());
  }
  const decoder = new TextDecoder();
  let rest = "";
  for await (const chunk of response.body) {
    const pieces = (rest + decoder.decode(chunk, { stream: true })).split("\n");
    rest = pieces.pop() ?? "";
    yield* pieces;
  }
}

/**
 * Handles a part's events until the next sync is due, and returns the part's commit.
 * @type {(grants: Grants, part: Part, sent: number) => Promise<Commit>}
 */
async function tail(grants, part, sent) {
  const commit = commitOf(part);
  const query = new URLSearchParams({ prefix: grants.prefix, type: grants.type, r: grants.r, part: `${part.part}/${grants.of}`, after: part.after });
  try {
    for await (const text of lines(await request(`/v1/events?${query}`, grants.valid_seconds))) {
      const elapsed = now() - sent;
      if (elapsed >= grants.valid_seconds) {
        break;
      }
      const line = JSON.parse(text);
      if (line.id) {
        await handle(text);
        continue;
      }
      commit.after = line.after;
      if (stopping || elapsed >= grants.sync_seconds) {
        break;
      }
    }
  } catch (error) {
    console.error(`part ${part.part}: ${error}`);
  }
  return commit;
}

if (!group) {
  fail("usage: node worker.mjs GROUP [URL ...]");
}
for (const signal of ["SIGINT", "SIGTERM"]) {
  process.once(signal, () => (stopping = true));
}

/** @type {Commit[]} */
let commits = [];
while (!stopping) {
  const { grants, sent } = await sync(commits, false);
  commits = grants.parts.map(commitOf);
  if (commits.some((commit) => commit.release)) {
    continue;
  }
  commits = await Promise.all(grants.parts.map((part) => tail(grants, part, sent)));
  if (!stopping) {
    await sleep(Math.max(0, sent + grants.sync_seconds - now()) * 1000);
  }
}
await sync(commits, true);
