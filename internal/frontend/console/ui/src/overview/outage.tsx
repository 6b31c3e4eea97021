import { ApiError } from "../api";
import { Icon } from "../components/icon";
import type { Loaded } from "../load";
import { href } from "../router";
import type { Status } from "../types";
import { nodeHref } from "./condition";

const namedNodes = 3;

export const downSentence = (down: number, all: number) => `${down} of ${all} nodes ${down === 1 ? "is" : "are"} down`;

/** Stays at the top of every view but the overview, which has its own verdict. */
export function Outage({ status }: { status: Loaded<Status> }) {
  if (status.error instanceof ApiError && status.error.status === 0) {
    return (
      <aside class="outage" aria-label="Outage" aria-live="polite">
        <Icon name="critical" />
        <strong>The node of this console does not respond</strong>
      </aside>
    );
  }
  const members = status.data?.members ?? [];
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
