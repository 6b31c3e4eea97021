import type { Tone } from "../components/layout";
import { shortId } from "../format";
import { href } from "../router";
import type { Laggard, Member } from "../types";

export interface Node extends Member {
  condition: { label: string; tone: Tone };
  lag?: Laggard;
}

function conditionOf(m: Member, lag?: Laggard): Node["condition"] {
  if (!m.alive) {
    return { label: "Down", tone: "critical" };
  }
  if (m.state !== "normal") {
    return { label: m.state === "joining" ? "Joining" : "Leaving", tone: "info" };
  }
  if (m.ready === false) {
    return { label: "Not ready", tone: "warning" };
  }
  // A lag without an age only says that anti-entropy has not compared the node yet, as after each start.
  if (lag?.seconds || m.hints_pending?.hints) {
    return { label: "Behind", tone: "warning" };
  }
  return { label: "Up", tone: "good" };
}

const natural = new Intl.Collator("en", { numeric: true }).compare;

/** Adds to each member how it is doing, and sorts them by location. */
export function assess(members: Member[], behind: Laggard[]): Node[] {
  return members
    .map((m) => {
      const lag = behind.find((b) => b.node === m.id);
      return { ...m, lag, condition: conditionOf(m, lag) };
    })
    .sort((a, b) => natural(a.datacenter, b.datacenter) || natural(a.zone, b.zone) || natural(a.http, b.http));
}

/** The console of another member. The browser may be unable to reach it, as behind NAT. */
export const consoleUrl = (m: Member) => `${location.protocol}//${m.admin}/`;

export const nodeHref = (m: Member) => href("node", { id: shortId(m.id) });
