// How and when each replica has responded to a request. The file does no I/O.

/** One replica's part in a request. */
export interface Replica {
  /** The node's id, as `dunlin status` shows it. */
  node: string;
  /** Such as `ok`, `pending` (it was asked, and has not responded), `dead`, `not asked` or `overloaded`. */
  outcome: string;
  /** When it has responded, from the start of the request. Undefined if it has not. */
  latencyMs: number | undefined;
}

/** What the coordinator knew of a request's replicas when it responded. */
export interface Receipt {
  replicas: Replica[];
  latencyMs: number;
  /** Of a write, in microseconds since 1970. */
  timestamp: number | undefined;
  /** The read has repaired a replica. */
  repaired: boolean;
  /** A hint was stored for a replica. */
  hinted: boolean;
}

export type OnReceipt = (receipt: Receipt) => unknown;

export interface ReceiptOptions {
  /** Gets the receipt of each request that succeeds. Nodes refuse it with a condition, and with `r: "serial"`. A failure has `error.receipt`. */
  onReceipt?: OnReceipt | undefined;
}

interface Fields {
  replicas: { node: string; outcome: string; latency_ms?: number }[];
  latency_ms?: number;
  timestamp?: number | bigint;
  repaired?: boolean;
  hinted?: boolean;
}

/** Returns undefined for anything but a receipt, since a mangled one must not change a call's outcome. */
export function toReceipt(value: unknown): Receipt | undefined {
  const fields = value as Fields | undefined;
  if (!Array.isArray(fields?.replicas) || !fields.replicas.every((replica) => typeof replica?.node === "string")) {
    return undefined;
  }
  return {
    replicas: fields.replicas.map(({ node, outcome, latency_ms }) => ({ node, outcome, latencyMs: latency_ms })),
    latencyMs: fields.latency_ms ?? 0,
    timestamp: fields.timestamp === undefined ? undefined : Number(fields.timestamp),
    repaired: fields.repaired === true,
    hinted: fields.hinted === true,
  };
}

export function describeReplicas({ replicas }: Receipt): string {
  return replicas.map(({ node, outcome, latencyMs }) => `${node} ${outcome}${latencyMs === undefined ? "" : ` after ${latencyMs} ms`}`).join(", ");
}
