import { Icon } from "../components/icon";
import { href } from "../router";
import type { Member } from "../types";
import { nodeHref } from "./condition";

const namedNodes = 3;

export const downSentence = (down: number, all: number) => `${down} of ${all} nodes ${down === 1 ? "is" : "are"} down`;

/** Stays at the top of every view but the overview, which has its own verdict. */
export function Outage({ members }: { members: Member[] }) {
  const down = members.filter((m) => !m.alive);
  if (down.length === 0) {
    return null;
  }
  return (
    <aside class="outage" aria-label="Outage" aria-live="polite">
      <Icon name="critical" />
      <strong>{downSentence(down.length, members.length)}</strong>
      {down.slice(0, namedNodes).map((m) => (
        <a key={m.id} href={nodeHref(m)}>
          {m.http}
        </a>
      ))}
      {down.length > namedNodes && <a href={href("overview", { node: "down" })}>and {down.length - namedNodes} more</a>}
    </aside>
  );
}
