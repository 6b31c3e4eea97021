import { Badge, Card } from "../components/layout";
import { shortId } from "../format";
import type { Availability } from "../types";
import type { Node } from "./condition";
import { catalogSentence, keyspaceRows, type Levels, type Risk } from "./outcomes";

const namedNodes = 3;

/** Shows the consistency levels that still succeed, while a node is down or refuses requests. */
export function WhatWorks({ availability, nodes }: { availability: Availability; nodes: Node[] }) {
  return (
    <Card title="What still works" note={`A node that this one cannot reach counts as down. ${catalogSentence(availability)}`}>
      <div class="scroll limited">
        <table class="stacked availability" aria-label="What still works">
          <thead>
            <tr>
              <th>Keyspace</th>
              <th>Reads</th>
              <th>Writes</th>
              <th>One more failure would stop</th>
            </tr>
          </thead>
          <tbody>
            {keyspaceRows(availability).map(({ keyspaces, reads, writes, risks }) => (
              <tr key={keyspaces[0]}>
                <td class="wide">
                  <strong>{keyspaces.join(", ")}</strong>
                </td>
                <td data-label="Reads">
                  <LevelLists levels={reads} />
                </td>
                <td data-label="Writes">
                  <LevelLists levels={writes} />
                </td>
                <td class="wide" data-label="One more failure would stop">
                  {risks.map((risk) => (
                    <RiskLine key={risk.stops[0]} risk={risk} nodes={nodes} />
                  ))}
                  {risks.length === 0 && <span class="muted">No level that succeeds now</span>}
                </td>
              </tr>
            ))}
          </tbody>
        </table>
      </div>
      <p class="hint availability-note">Unless listed, local_one fares as one, and local_quorum and each_quorum as quorum. Conditional writes need a quorum.</p>
    </Card>
  );
}

function LevelLists({ levels: { succeed, fail } }: { levels: Levels }) {
  return (
    <>
      {succeed.length > 0 && (
        <p>
          <Badge tone="good">Succeed</Badge> <code>{succeed.join(", ")}</code>
        </p>
      )}
      {fail.map(({ levels, share }) => (
        <p key={levels[0]}>
          <Badge tone="critical">Fail</Badge> <code>{levels.join(", ")}</code>
          {share && <small>for {share} of the data</small>}
        </p>
      ))}
    </>
  );
}

function RiskLine({ risk: { stops, members, worsens }, nodes }: { risk: Risk; nodes: Node[] }) {
  const names = members.map((id) => nodes.find((node) => node.id === id)?.http ?? shortId(id));
  const who = names.length > namedNodes ? `any of ${names.length} nodes` : new Intl.ListFormat("en", { type: "disjunction" }).format(names);
  return (
    <p>
      <code>{stops.join(", ")}</code>
      <small title={names.join(", ")}>
        {worsens && "for more of the data, "}if {who} fails
      </small>
    </p>
  );
}
