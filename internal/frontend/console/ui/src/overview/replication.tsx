import { Badge, Card } from "../components/layout";
import { capitalize } from "../format";
import type { Replication, ReplicationChange } from "../types";

const tones = { copying: "info", queued: "neutral", blocked: "warning" } as const;

/** Lists the changes of replication that are not complete, in the order in which they are made. */
export function ReplicationChanges({ changes }: { changes: ReplicationChange[] }) {
  if (changes.length === 0) {
    return null;
  }
  return (
    <Card title="Changes of replication" note="Not yet in effect">
      <div class="scroll limited">
        <table aria-label="Changes of replication">
          <thead>
            <tr>
              <th>Keyspace</th>
              <th>From</th>
              <th>To</th>
              <th>State</th>
            </tr>
          </thead>
          <tbody>
            {changes.map((change) => (
              <tr key={change.keyspace}>
                <td>
                  <strong class="clip">{change.keyspace}</strong>
                </td>
                <td>{describe(change.from)}</td>
                <td>{describe(change.to)}</td>
                <td>
                  <Badge tone={tones[change.state]}>{capitalize(change.state)}</Badge>
                  {change.step && <small>Intermediate step: {describe(change.step)}</small>}
                  {change.detail && <small>{capitalize(change.detail)}</small>}
                </td>
              </tr>
            ))}
          </tbody>
        </table>
      </div>
    </Card>
  );
}

function describe({ strategy, factors }: Replication): string {
  return Object.entries(factors)
    .map(([datacenter, factor]) => (datacenter === "" ? `${strategy} ${factor}` : `${datacenter}=${factor}`))
    .join(", ");
}
