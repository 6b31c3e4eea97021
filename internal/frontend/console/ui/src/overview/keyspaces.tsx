import { Badge, Card } from "../components/layout";
import type { Keyspace } from "../types";

/** Shows where each keyspace has replicas. One datacenter holds them all, and needs no table. */
export function Keyspaces({ keyspaces }: { keyspaces: Keyspace[] }) {
  const datacenters = keyspaces[0]?.replicas.map((r) => r.datacenter) ?? [];
  if (datacenters.length < 2) {
    return null;
  }
  return (
    <Card title="Replicas" note="Of each range, by datacenter">
      <div class="scroll limited">
        <table aria-label="Replicas">
          <thead>
            <tr>
              <th>Keyspace</th>
              {datacenters.map((name) => (
                <th key={name}>{name}</th>
              ))}
            </tr>
          </thead>
          <tbody>
            {keyspaces.map((keyspace) => (
              <tr key={keyspace.name}>
                <td>
                  <strong class="clip">{keyspace.name}</strong>
                  <small>{keyspace.strategy}</small>
                </td>
                {keyspace.replicas.map(({ datacenter, min, max }) => (
                  <td key={datacenter}>
                    <Count min={min} max={max} />
                  </td>
                ))}
              </tr>
            ))}
          </tbody>
        </table>
      </div>
    </Card>
  );
}

function Count({ min, max }: { min: number; max: number }) {
  if (max === 0) {
    return <Badge tone="warning">None</Badge>;
  }
  return <>{min === max ? min : `${min} to ${max}`}</>;
}
