// The entry point dunlindb/testing, which starts a node for a test under Jest or node:test.
import { type ChildProcess, spawn } from "node:child_process";
import type { Socket } from "node:net";
import { Client } from "./client.js";
import { DunlinError, messageOf } from "./core/errors.js";
import { clearTimeout, setTimeout } from "./core/timers.js";
import { readConfig } from "./net/config.js";

/** Only ends a start or a stop that would otherwise hang. */
const patienceMs = 60_000;

interface Addresses {
  /** The URL of the HTTP API, as for `connect` or DUNLIN_NODE. */
  http: string;
  /** The URL of the admin API and the console. */
  admin: string;
  /** host:port */
  cql: string;
}

/** An empty node without logins. */
export interface TempNode extends Addresses {
  /** A client of the node. */
  db: Client;
  /** Closes `db`, and ends the node, which deletes its data. */
  stop: () => Promise<void>;
}

export interface StartNodeOptions {
  /** The program. The default is the variable DUNLINTEST_BINARY, or else `dunlin` in PATH. */
  binary?: string | undefined;
}

/** Starts a process of `dunlin dev --temp`, which ends with `stop` or with this process. Many can run side by side. */
export async function startNode(options: StartNodeOptions = {}): Promise<TempNode> {
  const binary = options.binary ?? (process.env.DUNLINTEST_BINARY || "dunlin");
  const child = spawn(binary, ["dev", "--temp"], { stdio: ["ignore", "pipe", "pipe"], env: process.env });
  const closed = new Promise<void>((resolve) => child.once("close", () => resolve()));
  const { http, admin, cql } = await killIfLate(child, readAddresses(child, binary));
  // A test that forgets to stop its node must still end.
  child.unref();
  [child.stdout, child.stderr].forEach((pipe) => (pipe as Socket).unref());
  const db = new Client(readConfig({ nodes: http }, {})); // the environment may have the login of a real cluster
  const stop = async (): Promise<void> => {
    try {
      await db.close();
    } finally {
      child.kill("SIGTERM");
      await killIfLate(child, closed);
    }
  };
  return { http, admin, cql, db, stop };
}

async function killIfLate<T>(child: ChildProcess, work: Promise<T>): Promise<T> {
  const timer = setTimeout(() => child.kill("SIGKILL"), patienceMs);
  try {
    return await work;
  } finally {
    clearTimeout(timer);
  }
}

function readAddresses(child: ChildProcess, binary: string): Promise<Addresses> {
  let output = "";
  let errors = "";
  return new Promise((resolve, reject) => {
    child.stderr?.on("data", (chunk: Buffer) => (errors += chunk.toString()));
    child.stdout?.on("data", (chunk: Buffer) => {
      output += chunk.toString();
      if (!output.includes("\n")) {
        return;
      }
      try {
        resolve(JSON.parse(output) as Addresses);
      } catch {
        child.kill("SIGTERM"); // it is another program
      }
    });
    child.once("error", (cause) => reject(new DunlinError(`put dunlin into PATH, or its path into DUNLINTEST_BINARY: ${messageOf(cause)}`, { cause })));
    child.once("close", () => reject(new DunlinError(`"${binary} dev --temp", which needs release 0.7, has printed no address: ${errors.trim()}`)));
  });
}
