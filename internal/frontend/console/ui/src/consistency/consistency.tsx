import { get } from "../api";
import { Segments } from "../components/controls";
import { Card, PageHeader } from "../components/layout";
import { Empty } from "../components/states";
import { useLoad } from "../load";
import { seesCluster, useSession } from "../permissions";
import { type Params, update } from "../router";
import type { Staleness, Status } from "../types";
import { Advisor, goalOf } from "./advisor";
import { Curve } from "./curve";
import { Probe } from "./probe";

const usualLevels = ["one", "quorum", "all"];

export function Consistency({ params, status }: { params: Params; status?: Status }) {
  const allowed = seesCluster(useSession());
  const { w = "one", r = "one" } = params;
  const goal = goalOf(params);
  const report = useLoad(allowed ? [goal] : null, (signal) => get<Staleness>("v1/staleness", goal, signal), 5000);
  const levels = (of: "w" | "r") => (report.data ? [...new Set(report.data.pairs.map((pair) => pair[of]))] : usualLevels);
  const choice = (
    <>
      <div class="level">
        <span class="hint">Write at</span>
        <Segments label="Write level" value={w} options={levels("w")} onChange={(level) => update({ w: level }, "replace")} />
      </div>
      <div class="level">
        <span class="hint">Read at</span>
        <Segments label="Read level" value={r} options={levels("r")} onChange={(level) => update({ r: level }, "replace")} />
      </div>
    </>
  );
  return (
    <>
      <PageHeader title="Consistency" actions={choice} />
      <div class={allowed ? "columns two" : "stack"}>
        <Probe w={w} r={r} members={status?.members ?? []} />
        {allowed && <Curve report={report} w={w} r={r} />}
      </div>
      {allowed ? (
        <Advisor report={report} goal={goal} tables={status?.tables?.map((t) => t.name) ?? []} w={w} r={r} />
      ) : (
        <Card>
          <Empty icon="locked" title="Staleness and the advisor are for administrators" />
        </Card>
      )}
    </>
  );
}
