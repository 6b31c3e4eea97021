// The fields of the node's responses that the console reads.

export interface Session {
  protected: boolean;
  cluster?: string;
  user?: string;
  administrator?: boolean;
  grants?: Grant[];
  data_refused?: string;
}

export interface Grant {
  right: "read" | "append" | "write" | "define" | "monitor" | "admin";
  on: string;
}

export interface Status {
  version: string;
  members: Member[] | null;
  keyspaces?: Keyspace[];
  availability?: Availability;
  tables: Table[] | null;
  change?: Change;
  replication_changes?: ReplicationChange[];
  /** Only with members=all. */
  convergence?: Convergence;
  last_backup?: { id: string; destination: string; endpoint?: string; finished: string };
}

/** Every write that was acknowledged before "until" has reached all replicas. */
export interface Convergence {
  until?: string;
  age_seconds?: number;
  /** Why the time is unknown, or does not advance. */
  obstacle?: string;
}

export interface Member {
  id: string;
  http: string;
  admin: string;
  internode: string;
  gossip: string;
  zone: string;
  datacenter: string;
  state: "normal" | "joining" | "leaving" | "dead";
  self?: boolean;
  alive: boolean;
  since?: string;
  detail?: string;
  ranges_owned: number;
  replicas_held: number;
  version?: string;
  uptime_seconds?: number;
  ready?: boolean;
  disk?: { stored_bytes: number; free_bytes: number; total_bytes: number };
  hints_pending?: { hints: number; bytes: number };
  hints_held?: { hints: number; bytes: number };
}

export interface Keyspace {
  name: string;
  strategy: string;
  replicas: { datacenter: string; min: number; max: number }[];
}

/** A status has it only while a member is down, or refuses reads or writes. */
export interface Availability {
  ranges: number;
  voters: number;
  voters_up: number;
  placements: { keyspaces: string[]; levels: LevelAvailability[] }[];
}

export interface LevelAvailability {
  level: string;
  /** Of the coordinator, for a local level. */
  datacenter?: string;
  reads: LevelOutcome;
  writes: LevelOutcome;
}

export interface LevelOutcome {
  failing_ranges: number;
  /** The ids of the members whose failure alone would make further ranges fail. */
  needed?: string[];
}

export interface Table {
  name: string;
  bytes: number;
  window_seconds?: number;
  retention_seconds?: number;
  retention_suspended?: boolean;
  size_limit?: SizeLimit;
}

export interface SizeLimit {
  max_disk_percent: number;
  min_retention_seconds: number;
  suspended?: boolean;
  /** How far back the table is complete, once the limit has dropped windows. */
  kept_seconds?: number;
  obstacle?: string;
}

export interface Change {
  kind: string;
  phase: string;
  ranges: number;
  done: number;
  bytes_total: number;
  bytes_done: number;
  bytes_per_second?: number;
  remaining_seconds?: number;
  waiting?: string[];
}

export interface Replication {
  strategy: string;
  factors: Record<string, number>;
}

export interface ReplicationChange {
  keyspace: string;
  state: "copying" | "queued" | "blocked";
  from: Replication;
  to: Replication;
  step?: Replication;
  detail?: string;
}

export interface Diagnosis {
  healthy: boolean;
  members: number;
  findings: Finding[];
}

export interface Finding {
  check: string;
  severity: "critical" | "warning" | "note";
  nodes?: string[];
  summary: string;
  detail?: string;
  fixes?: { description: string; command: string; host?: string }[];
}

export interface Traffic {
  members: Record<string, Counters>;
  silent: string[];
}

export interface Counters {
  uptime_seconds: number;
  rows_written: number;
  rows_read: number;
  failed: number;
  writes: Latencies;
  reads: Latencies;
  /** On request: the readings that the node has kept, the oldest first. */
  earlier?: Counters[];
}

/** Requests by bucket. Bucket i ends at 2^(i/8) seconds. */
export type Latencies = Record<string, number>;

export interface StreamSummary {
  stream: string;
  last: string;
  events: number;
  bytes: number;
  about: boolean;
}

export interface HeavyStream {
  stream: string;
  events: number;
  bytes: number;
}

export interface Watermark {
  after: string;
  complete?: string;
  waiting?: { nodes: string[]; ranges: number };
}

export interface Receipt {
  latency_ms: number;
  replicas: { node: string; outcome: string; latency_ms?: number }[];
  repaired: boolean;
  hinted: boolean;
}

export interface Staleness {
  table: string;
  window_seconds: number;
  percentile: number;
  survive: number;
  samples: number;
  samples_needed: number;
  advice: { w: string; r: string; reason: string };
  pairs: Pair[];
  worst_case: { summary: string; behind: Laggard[]; silent: Laggard[] };
}

export interface Laggard {
  node: string;
  address: string;
  reason: string;
  seconds: number;
}

export interface Pair {
  w: string;
  r: string;
  advised: boolean;
  rejected: string;
  overlap: "always" | "datacenter" | "never";
  available: boolean;
  copies: number;
  write_survives: { nodes: number };
  read_survives: { nodes: number };
  /** How many more nodes may fail, beside those that are down. */
  write_spare: number;
  read_spare: number;
  bound: { state: "never" | "measured" | "unknown" | "unbounded"; seconds: number; likely_seconds: number };
  write_p99_seconds: number | null;
  read_p99_seconds: number | null;
  curve: { seconds: number; bound: number; likely: number }[];
}

export interface CqlResult {
  columns: { name: string; type: string }[];
  rows: (string | null)[][];
  next: string | null;
  keyspace?: string;
  changed?: string;
  warnings?: string[];
}
