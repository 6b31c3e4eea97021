import { get } from "../api";
import { type Loaded, useLoad } from "../load";
import type { Diagnosis, Staleness, Status } from "../types";
import { assess, type Node } from "./condition";

export const clusterEveryMs = 4000;

export interface Cluster {
  status: Status;
  diagnosis: Diagnosis;
  nodes: Node[];
  /** When it was loaded. */
  at: string;
}

/** Asks every member how it is doing. */
export function useCluster(): Loaded<Cluster> {
  const load = async (signal: AbortSignal) => {
    // Together, so that the sentence and the table do not contradict each other.
    const [status, diagnosis, staleness] = await Promise.all([
      get<Status>("v1/status", { members: "all" }, signal),
      get<Diagnosis>("v1/doctor", {}, signal),
      // It only adds detail, and the Consistency view shows its errors.
      get<Staleness>("v1/staleness", {}, signal).catch(() => undefined),
    ]);
    return { status, diagnosis, nodes: assess(status.members ?? [], staleness?.worst_case.behind ?? []), at: new Date().toISOString() };
  };
  return useLoad([], load, clusterEveryMs);
}
