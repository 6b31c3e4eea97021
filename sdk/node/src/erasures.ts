// An erasure has three steps: all members give it a timestamp, the client deletes with that timestamp, and the
// cluster takes over.
import { amend, asDunlinError, hasStatus, InputError, SupersededError } from "./core/errors.js";
import { type CallOptions, checkInteger, checkName, checkOptions, levelText, type WriteOptions } from "./core/input.js";
import type { Scope } from "./core/scope.js";
import { type Cluster, type Request, supersededOf } from "./net/cluster.js";
import { bodyWith } from "./net/exchange.js";
import { isForeign } from "./net/retry.js";
import { Rewrite, supersedes, targetOf } from "./net/rewrite.js";
import { streamsAt } from "./streams.js";

/** How far the cluster is with an erasure. One by a query has neither `stream` nor `prefix`. */
export interface Erasure {
  /** Its timestamp, for `erasures`. */
  at: number;
  /** Repeat an erasure that is incomplete. */
  state: "running" | "erased" | "incomplete";
  stream?: string;
  prefix?: string;
  /** What a running erasure waits for. */
  waiting: { node: string; why: string }[];
}

export interface ErasuresOptions extends CallOptions {
  /** Returns only the erasures with this timestamp. */
  at?: number | undefined;
}

interface Beginning {
  at: number;
  /** The timestamp covers what any member has acknowledged. */
  complete: boolean;
}

const deletesAtOnce = 16;

export function listErasures(cluster: Cluster, scope: Scope, options: ErasuresOptions): Promise<Erasure[]> {
  checkOptions(options, ["at", "signal"]);
  const query = { at: options.at === undefined ? undefined : String(checkInteger("at", options.at, 1)) };
  return cluster.send(scope, { method: "GET", path: "/v1/erasures", query }, (response) => bodyWith<{ erasures: Erasure[] }>("erasures", response).erasures);
}

/** One call that erases. */
export class Eraser {
  readonly #w: string | undefined;
  /** Keeps this client's earlier appends from being sent again above the deletes. */
  #number = 0;

  constructor(
    private readonly cluster: Cluster,
    private readonly scope: Scope,
    options: WriteOptions,
  ) {
    checkOptions(options, ["w", "signal"]);
    this.#w = levelText("w", options.w);
  }

  async erase(kind: "stream" | "prefix", name: string): Promise<Erasure> {
    await this.#refusePattern(kind, checkName(kind, name));
    const began = await this.#begin({ [kind]: name });
    this.#number = this.cluster.recentWrites.nextNumber();
    try {
      const at = await (kind === "stream" ? this.#deleteStream(name, began) : this.#deletePrefix(name, began));
      return (await this.#post<{ erasure: Erasure }>("finish", { [kind]: name, at }, "erasure")).erasure;
    } catch (thrown) {
      const error = amend(asDunlinError(thrown), { mayBeApplied: true });
      error.message = `events may be deleted, but the cluster has not taken over, so repeat the erasure: ${error.message}`;
      throw error;
    }
  }

  /** An erasure of "users/*" would end as erased, and leave the streams that were meant. */
  async #refusePattern(kind: "stream" | "prefix", name: string): Promise<void> {
    if (!name.endsWith("*")) {
      return;
    }
    const literal = await this.#firstStream(name);
    if (literal === name || (kind === "prefix" && literal !== undefined)) {
      return;
    }
    const meant = name.slice(0, -1);
    const other = await this.#firstStream(meant);
    if (other !== undefined) {
      const advice = `to erase streams such as ${JSON.stringify(other)}, call erasePrefix(${JSON.stringify(meant)})`;
      throw new InputError(`nothing was deleted, because a star is no wildcard in an erasure: ${advice}`);
    }
  }

  async #firstStream(prefix: string): Promise<string | undefined> {
    for await (const { name } of streamsAt(this.cluster, this.scope, "/v1/streams", { prefix, r: "quorum" }, 1)) {
      return name;
    }
    return undefined;
  }

  async #begin(subject: object): Promise<Beginning> {
    try {
      return await this.#post<Beginning>("begin", subject, "at");
    } catch (error) {
      if ((hasStatus(error, 404) || hasStatus(error, 501)) && !isForeign(error)) {
        error.message = `nothing was deleted: an erasure needs a release after 0.7 on all members: ${error.message}`;
      }
      throw error;
    }
  }

  #post<T>(step: string, body: object, expected: keyof T & string): Promise<T> {
    const request = { method: "POST", path: `/v1/erasure/${step}`, headers: { "Content-Type": "application/json" }, body: JSON.stringify(body) };
    return this.cluster.send(this.scope, request, (response) => bodyWith<T>(expected, response));
  }

  /** Returns the timestamp of the delete. */
  async #deleteStream(stream: string, { at, complete }: Beginning): Promise<number> {
    const { named, mayBeStored } = await this.#delete(stream, at);
    if (complete || !supersedes(named, BigInt(at), mayBeStored)) {
      return at;
    }
    if (mayBeStored) {
      throw new SupersededError();
    }
    // The newer event may be from before the call, on a member that did not respond at first.
    const request = { ...this.#deleteRequest(stream), stamped: true, number: this.#number, rewrite: new Rewrite(named, false) };
    return await this.cluster.send(this.scope, request, (response) => bodyWith<{ timestamp: number }>("timestamp", response).timestamp);
  }

  async #deletePrefix(prefix: string, { at }: Beginning): Promise<number> {
    const streams = streamsAt(this.cluster, this.scope, "/v1/prefix/streams", { prefix });
    // A loop that throws ends the generator, and so the other loops.
    const work = async (): Promise<void> => {
      for await (const { name } of streams) {
        await this.#delete(name, at);
      }
    };
    const results = await Promise.allSettled(Array.from({ length: deletesAtOnce }, work));
    const failed = results.find((result) => result.status === "rejected");
    if (failed !== undefined) {
      throw failed.reason;
    }
    return at;
  }

  /** Returns the newer timestamp that the response names, or 0, and whether an earlier attempt may have been applied. */
  #delete(stream: string, at: number): Promise<{ named: bigint; mayBeStored: boolean }> {
    // Unlike the request's own timestamp, a header stays after a node has refused it.
    const request = { ...this.#deleteRequest(stream), headers: { "Dunlin-Timestamp": String(at) } };
    this.cluster.recentWrites.note(this.#number, request.targets, BigInt(at));
    return this.cluster.send(this.scope, request, (response) => {
      bodyWith<{ timestamp: number }>("timestamp", response);
      return { named: supersededOf(response), mayBeStored: request.mayBeStored === true };
    });
  }

  #deleteRequest(stream: string): Request & { targets: string[] } {
    return { method: "DELETE", path: "/v1/stream", query: { stream, w: this.#w }, isWrite: true, targets: [targetOf("stream", stream)] };
  }
}
