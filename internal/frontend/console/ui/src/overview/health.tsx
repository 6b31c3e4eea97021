import { Code } from "../components/controls";
import { Icon } from "../components/icon";
import { Badge } from "../components/layout";
import { capitalize, plural } from "../format";
import type { Diagnosis, Finding } from "../types";
import type { Node } from "./condition";
import { downSentence } from "./outage";

const tones = { critical: "critical", warning: "warning", note: "info" } as const;

function verdict({ healthy, findings }: Diagnosis, nodes: Node[]): string {
  const down = nodes.filter((n) => !n.alive).length;
  const allUp = nodes.length === 1 ? "its only node is up" : `all ${nodes.length} nodes are up`;
  const state = down > 0 ? downSentence(down, nodes.length) : allUp;
  if (healthy && down === 0) {
    return `The cluster is healthy: ${state}.`;
  }
  const urgency = findings[0]?.severity === "critical" ? "needs attention now" : "needs attention";
  const problems = findings.filter((f) => f.severity !== "note").length;
  return `The cluster ${urgency}: ${state}${down === 0 ? `, but it has ${plural(problems, "problem")}` : ""}.`;
}

export function Health({ diagnosis, nodes }: { diagnosis: Diagnosis; nodes: Node[] }) {
  const urgent = diagnosis.findings[0]?.severity === "critical" || nodes.some((n) => !n.alive);
  const mild = diagnosis.healthy ? "good" : "warning";
  const tone = urgent ? "critical" : mild;
  return (
    <section class="card health">
      <h2 class={tone} aria-live="polite">
        <Icon name={tone} />
        {verdict(diagnosis, nodes)}
      </h2>
      <Findings findings={diagnosis.findings} />
    </section>
  );
}

export function Findings({ findings }: { findings: Finding[] }) {
  return (
    <div class="findings">
      {findings.map((finding) => (
        <FindingRow key={`${finding.check} ${finding.nodes}`} finding={finding} />
      ))}
    </div>
  );
}

function FindingRow({ finding }: { finding: Finding }) {
  return (
    <details>
      <summary>
        <Icon name="chevron" />
        <Badge tone={tones[finding.severity]}>{capitalize(finding.severity)}</Badge>
        <span>{capitalize(finding.summary)}</span>
      </summary>
      <div class="stack tight">
        {finding.detail && <p>{capitalize(finding.detail)}</p>}
        {finding.fixes?.map((fix) => (
          <div key={fix.command} class="stack tight">
            <p class="hint">
              {capitalize(fix.description)}
              {fix.host && ` (on ${fix.host})`}
            </p>
            <Code text={fix.command} />
          </div>
        ))}
      </div>
    </details>
  );
}
