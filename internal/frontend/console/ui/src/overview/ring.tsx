import { Card } from "../components/layout";
import { percent } from "../format";
import { type Node, nodeHref } from "./condition";

function groupBy(nodes: Node[], key: "datacenter" | "zone"): [string, Node[]][] {
  return [...new Set(nodes.map((n) => n[key]))].map((name) => [name, nodes.filter((n) => n[key] === name)]);
}

/** A stroke along a circle around the origin, between two fractions of a turn from the top. */
function arc(radius: number, from: number, to: number): string {
  const point = (turn: number) => `${radius * Math.sin(turn * 2 * Math.PI)} ${-radius * Math.cos(turn * 2 * Math.PI)}`;
  return `M${point(from)}A${radius} ${radius} 0 ${Number(to - from > 0.5)} 1 ${point(to)}`;
}

const zoneColors = 6;
const countUp = (nodes: Node[]) => nodes.filter((n) => n.alive).length;

export function Rings({ nodes }: { nodes: Node[] }) {
  return (
    <Card title="Ring" note="Each node's share, by zone">
      <div class="rings">
        {groupBy(nodes, "datacenter").map(([name, members]) => (
          <Ring key={name} datacenter={name} nodes={members} />
        ))}
      </div>
    </Card>
  );
}

/** A node's ranges lie all over the token space. They are drawn as one arc, to show its share. */
function Ring({ datacenter, nodes }: { datacenter: string; nodes: Node[] }) {
  const owned = nodes.reduce((sum, n) => sum + n.ranges_owned, 0) || 1;
  // A joining node owns nothing yet, but has to be visible.
  const weight = (n: Node) => Math.max(n.ranges_owned / owned, 0.25 / nodes.length);
  const total = nodes.reduce((sum, n) => sum + weight(n), 0);
  const gap = Math.min(0.006, 0.08 / nodes.length);
  let turn = 0;
  const zones = groupBy(nodes, "zone").map(([name, members], i) => {
    const from = turn;
    const arcs = members.map((node) => {
      const start = turn;
      turn += weight(node) / total;
      return { node, path: arc(46, start + gap, turn - gap) };
    });
    return { name, members, arcs, path: arc(57, from + gap, turn - gap), color: `zone-${i % zoneColors}` };
  });
  return (
    <figure class="ring">
      <svg viewBox="-60 -60 120 120" role="img" aria-label={`${datacenter}: ${countUp(nodes)} of ${nodes.length} nodes are up`}>
        {zones.map((zone) => (
          <g key={zone.name}>
            <path class={`zone ${zone.color}`} d={zone.path} />
            {zone.arcs.map(({ node, path }) => (
              <path key={node.id} class={`node ${node.condition.tone}`} d={path} onClick={() => location.assign(nodeHref(node))}>
                <title>{`${node.http}: ${node.condition.label}, ${percent(node.ranges_owned / owned)} of the ranges`}</title>
              </path>
            ))}
          </g>
        ))}
        <text class="value" y={3}>{`${countUp(nodes)}/${nodes.length}`}</text>
        <text y={15}>up</text>
      </svg>
      <figcaption>
        <h3 class="clip">{datacenter}</h3>
        {zones.map((zone) => (
          <p key={zone.name}>
            <i class={zone.color} />
            <span class="clip">{zone.name || "no zone"}</span>
            <span class="muted">{`${countUp(zone.members)}/${zone.members.length}`}</span>
          </p>
        ))}
      </figcaption>
    </figure>
  );
}
