// One entry of the option `nodes`, and the nodes that the entry stands for: one for each address of its name.
//
// Only addresses are dialled. A lookup runs to its end, and its result is kept until a newer one replaces it: the system
// needs 5 s to leave a dead name server for the next, and a connection may take only 2 s.
import dns, { type LookupAddress } from "node:dns";
import http from "node:http";
import { isIP, type LookupFunction } from "node:net";
import { Condition, Scope } from "../core/scope.js";
import { performance, setImmediate } from "../core/timers.js";
import type { Peer } from "./exchange.js";
import { basePort, findHttpPort } from "./ports.js";
import { TlsAgent, type Trust } from "./trust.js";

/** Promise.all over thousands of calls must not open thousands of connections. */
const pooledSocketsMax = 128;
/** Nodes close an idle connection after two minutes, and a request could cross that close. */
const idleMs = 60_000;
/** Addresses expire without a failure too, because an old address may pass to another server. */
const addressesValidMs = 30_000;
/** How long requests wait for a lookup that is not the first. */
const laterLookupMs = 250;

export class Node implements Peer {
  hasResponded = false;
  readonly url: URL;
  readonly trust: Trust | undefined;
  readonly route: { lookup: LookupFunction; autoSelectFamily: boolean };
  readonly pooled: http.Agent;
  readonly unpooled: http.Agent;

  /** @param address is undefined if the URL has an address, or a name that has never been resolved */
  constructor(
    readonly host: Host,
    readonly address: LookupAddress | undefined,
  ) {
    this.url = host.url;
    this.trust = host.trust;
    this.route = { lookup: this.#lookup, autoSelectFamily: true };
    const options = { keepAlive: true, timeout: idleMs, ...this.route }; // an agent's idle sockets keep no program alive
    this.pooled = this.#newAgent({ ...options, maxSockets: pooledSocketsMax });
    this.unpooled = this.#newAgent(options);
  }

  #newAgent(options: http.AgentOptions): http.Agent {
    return this.url.protocol === "https:" ? new TlsAgent(options, this.trust) : new http.Agent(options);
  }

  /**
   * Requests keep the name, for Host and for TLS, and only this function steers them. The name's other addresses
   * follow the node's own, so an address that refuses connections, as ::1 of localhost may, costs no attempt.
   */
  readonly #lookup: LookupFunction = (_name, _options, done) => {
    const addresses = [...new Set([this, ...this.host.nodes])].flatMap((node) => node.address ?? []);
    const error = addresses.length === 0 ? this.host.lookupError : null;
    setImmediate(() => done(error, addresses));
  };
}

export class Host {
  /** A probe may change its port. */
  readonly url: URL;
  nodes: Node[];
  /** Without the brackets of an IPv6 address. */
  readonly #name: string;
  readonly #lifetime = new Scope();
  readonly #news = new Condition();
  #expiresMs = 0;
  /** When the lookup in progress began. */
  #lookupBeganMs: number | undefined;
  /** What the last lookup has failed with, or null if it has succeeded. Undefined during the first. */
  #lookupFailure: Error | null | undefined;
  /** The default port that the given port may stand for, until that is known. */
  #doubtfulBase: number | undefined;
  readonly #probing = new Set<Node>();

  constructor(
    url: URL,
    readonly trust: Trust | undefined,
    /** How long a request waits for the first lookup. */
    private readonly timeoutMs: number,
    private readonly onNewNodes: () => void,
  ) {
    this.url = new URL(url);
    this.#name = url.hostname.replace(/^\[|\]$/g, "");
    this.#doubtfulBase = basePort(Number(url.port));
    this.nodes = [new Node(this, undefined)];
  }

  /** Resolves the name and probes the port, as far as they need it. It reports whether the node is still one of the name's. */
  async prepare(scope: Scope, node: Node): Promise<boolean> {
    if (performance.now() >= this.#expiresMs) {
      this.#resolve();
    }
    const waitMs = this.#lookupWaitMs();
    if (waitMs > 0) {
      await this.#news.until(() => this.#lookupBeganMs === undefined, scope, waitMs);
    }
    if (!this.nodes.includes(node)) {
      return false;
    }
    if (this.#doubtfulBase !== undefined) {
      void this.#probe(node, this.#doubtfulBase);
      await this.#news.until(() => !this.#probing.has(node), scope);
    }
    return true;
  }

  #lookupWaitMs(): number {
    if (this.#lookupBeganMs === undefined) {
      return 0;
    }
    const isFirst = this.#lookupFailure === undefined;
    return isFirst ? this.timeoutMs : this.#lookupBeganMs + laterLookupMs - performance.now();
  }

  /** Why the name has no address. */
  get lookupError(): Error {
    return this.#lookupFailure ?? new Error(`the lookup of ${this.#name} timed out`);
  }

  /** No probe has had a result yet, so a request may reach the admin listener. */
  get isPortDoubtful(): boolean {
    return this.#doubtfulBase !== undefined;
  }

  /** Starts a lookup. The next attempt starts another if this one has ended, since the name may move during a pause. */
  failed(): void {
    this.#resolve();
    this.#expiresMs = 0;
  }

  /** Ends the probes, after the HTTP API has responded. A TLS gateway may close each probe silently. */
  confirmPort(): void {
    this.#doubtfulBase = undefined;
  }

  close(): void {
    this.#lifetime.end();
    for (const node of this.nodes) {
      node.pooled.destroy();
      node.unpooled.destroy();
    }
  }

  /** Starts a lookup, unless one is in progress. A failed lookup keeps the old addresses. */
  #resolve(): void {
    if (this.#lookupBeganMs !== undefined || isIP(this.#name) !== 0 || this.#lifetime.ended) {
      return;
    }
    this.#lookupBeganMs = performance.now();
    this.#expiresMs = this.#lookupBeganMs + addressesValidMs;
    const hints = process.platform === "win32" ? 0 : dns.ADDRCONFIG; // as node:net does
    dns.lookup(this.#name, { all: true, hints }, (error, addresses) => {
      if (!error && addresses.length > 0) {
        this.#adopt(addresses);
      }
      this.#lookupFailure = error;
      this.#lookupBeganMs = undefined;
      this.#news.changed();
    });
  }

  /** A node that is left out finishes its requests, and its idle connections time out. */
  #adopt(addresses: LookupAddress[]): void {
    const known = new Map(this.nodes.map((node) => [node.address?.address, node]));
    const distinct = new Map(addresses.map((found) => [found.address, found]));
    this.nodes = [...distinct.values()].map((found) => known.get(found.address) ?? new Node(this, found));
    this.onNewNodes();
  }

  async #probe(node: Node, base: number): Promise<void> {
    if (this.#probing.has(node)) {
      return;
    }
    this.#probing.add(node);
    const port = await findHttpPort(this.#lifetime, { host: this.#name, port: Number(this.url.port), ...node.route }, base);
    if (port !== undefined && this.#doubtfulBase !== undefined) {
      this.url.port = String(port);
      this.confirmPort();
    }
    this.#probing.delete(node);
    this.#news.changed();
  }
}
