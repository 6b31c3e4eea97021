// A real cluster of bin/dunlin processes, on loopback addresses of its own.
import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, openSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";

const binary = process.env.DUNLIN_BINARY ?? fileURLToPath(new URL("../../../../../bin/dunlin", import.meta.url));

export class Cluster {
  dir = mkdtempSync(join(tmpdir(), "dunlin-console-"));
  #processes = new Map();
  #token = "";
  #offset;

  /** Test files run at the same time, so each has addresses at an offset of its own. */
  constructor(offset = 0) {
    this.#offset = offset;
  }

  host = (n) => `${process.env.NETWORK ?? "127.0.79"}.${this.#offset + n}`;
  admin = (n = 1) => `http://${this.host(n)}:7483`;

  /** The flags are for all nodes. */
  async start(...flags) {
    process.once("exit", () => this.#processes.forEach((child) => child.kill("SIGKILL")));
    await this.startNode(1, "--bootstrap", "--insecure", "--cluster-name", "harbour", ...flags);
    this.#token = /dj-[\w-]+/.exec(await this.command("node", "invite"))[0];
    for (const n of [2, 3]) {
      await this.startNode(n, "--join", this.host(1), ...flags);
    }
    await this.until("the joins", async () => {
      const status = await (await fetch(`${this.admin()}/v1/status`)).json();
      return !status.change && status.members.filter((m) => m.alive && m.state === "normal").length === 3;
    });
  }

  async startNode(n, ...flags) {
    const log = openSync(join(this.dir, `n${n}.log`), "a");
    const args = ["serve", "--data-dir", join(this.dir, `n${n}`), "--listen-host", this.host(n), "--zone", `zone-${"abc"[n - 1]}`, ...flags];
    const env = { DUNLIN_JOIN_TOKEN: this.#token, DUNLIN_MEMORY_BUDGET: "160MiB" };
    this.#processes.set(n, spawn(binary, args, { stdio: ["ignore", log, log], env }));
    await this.until(`node ${n}`, async () => (await fetch(`${this.admin(n)}/readyz?quorum=false`)).ok, n);
  }

  /** Returns the node's exit code. */
  async kill(n, signal = "SIGKILL") {
    const child = this.#processes.get(n);
    this.#processes.delete(n);
    if (child.exitCode === null) {
      child.kill(signal);
      await once(child, "exit");
    }
    return child.exitCode;
  }

  async stop() {
    await Promise.all([...this.#processes.keys()].map((n) => this.kill(n)));
    rmSync(this.dir, { recursive: true });
  }

  async until(what, holds, n = 1) {
    for (const deadline = Date.now() + 60_000; Date.now() < deadline; await sleep(200)) {
      if (await holds().catch(() => false)) {
        return;
      }
    }
    throw new Error(`${what} took too long. The log of node ${n}:\n${this.log(n)}`);
  }

  log(n) {
    return readFileSync(join(this.dir, `n${n}.log`), "utf8").slice(-2000);
  }

  async run(...args) {
    return (await promisify(execFile)(binary, args)).stdout;
  }

  /** Runs an operator's command with the first node's admin key. */
  command(...args) {
    return this.run(...args, "--data-dir", join(this.dir, "n1"));
  }

  /** Appends events, which are objects or JSON, through the ordinary HTTP port. */
  async append(events, n = 1) {
    const body = events.map((event) => (typeof event === "string" ? event : JSON.stringify(event))).join("\n");
    await post(`http://${this.host(n)}:7480/v1/events`, "application/x-ndjson", body);
  }

  /** Pushes streams in Loki's JSON. */
  async push(streams, tenant) {
    const headers = { "Content-Type": "application/json", ...(tenant && { "X-Scope-OrgID": Buffer.from(tenant).toString("latin1") }) };
    const response = await fetch(`http://${this.host(1)}:7480/loki/api/v1/push`, { method: "POST", headers, body: JSON.stringify({ streams }) });
    if (response.status !== 204) {
      throw new Error(`the push: ${await response.text()}`);
    }
  }

  cql(statement, headers) {
    return post(`${this.admin()}/v1/cql`, "application/json", JSON.stringify({ statement }), headers);
  }
}

async function post(url, type, body, headers) {
  const response = await fetch(url, { method: "POST", headers: { "Content-Type": type, ...headers }, body });
  if (!response.ok) {
    throw new Error(`${url}: ${await response.text()}`);
  }
  return response.json();
}
