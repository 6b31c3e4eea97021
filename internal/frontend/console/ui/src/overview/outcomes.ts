// Puts into words which consistency levels succeed. The node has judged each token range.

import type { Availability, LevelAvailability } from "../types";

export type Operation = "reads" | "writes";

export interface Levels {
  succeed: string[];
  /** By the share of the data for which they fail. The share is absent if that is all data. */
  fail: { levels: string[]; share?: string }[];
}

/** What the failure of any one of some members would stop. */
export interface Risk {
  stops: string[];
  members: string[];
  /** These levels already fail for some data. */
  worsens: boolean;
}

export interface KeyspaceRow extends Record<Operation, Levels> {
  keyspaces: string[];
  risks: Risk[];
}

const levelName = ({ level, datacenter }: LevelAvailability) => (datacenter ? `${level} in ${datacenter}` : level);

/** Rounding must give neither 0% nor 100%. */
const percentage = (failing: number, ranges: number) => `${Math.min(Math.max(Math.round((100 * failing) / ranges), 1), 99)}%`;

function levelsOf(levels: LevelAvailability[], operation: Operation, ranges: number): Levels {
  const failing = (level: LevelAvailability) => level[operation].failing_ranges;
  const shareOf = (level: LevelAvailability) => (failing(level) < ranges ? percentage(failing(level), ranges) : undefined);
  const failed = levels.filter((level) => failing(level) > 0);
  return {
    succeed: levels.filter((level) => failing(level) === 0).map(levelName),
    fail: [...new Set(failed.map(shareOf))].map((share) => ({ levels: failed.filter((level) => shareOf(level) === share).map(levelName), share })),
  };
}

/** A level that already fails for some data is named only if no level is left that succeeds for all. */
function risksOf(levels: LevelAvailability[]): Risk[] {
  const atRisk = (level: LevelAvailability, operation: Operation) => {
    const { failing_ranges: failing, needed = [] } = level[operation];
    const matters = failing === 0 || levels.every((other) => other[operation].failing_ranges > 0);
    return { members: matters ? needed : [], worsens: failing > 0 };
  };
  const risks = new Map<string, Risk>();
  const add = (stop: string, risk: Omit<Risk, "stops">) => {
    const key = JSON.stringify(risk);
    if (risk.members.length > 0) {
      risks.set(key, { ...risk, stops: [...(risks.get(key)?.stops ?? []), stop] });
    }
  };
  for (const level of levels) {
    const [reads, writes] = [atRisk(level, "reads"), atRisk(level, "writes")];
    if (JSON.stringify(reads) === JSON.stringify(writes)) {
      add(levelName(level), reads);
    } else {
      add(`reads at ${levelName(level)}`, reads);
      add(`writes at ${levelName(level)}`, writes);
    }
  }
  return [...risks.values()];
}

/** Keyspaces that fare the same share a row. The rows with the most failing levels come first. */
export function keyspaceRows({ placements, ranges }: Availability): KeyspaceRow[] {
  const rows = new Map<string, KeyspaceRow>();
  for (const { keyspaces, levels } of placements) {
    const outcome = { reads: levelsOf(levels, "reads", ranges), writes: levelsOf(levels, "writes", ranges), risks: risksOf(levels) };
    const key = JSON.stringify(outcome);
    rows.set(key, { ...outcome, keyspaces: [...(rows.get(key)?.keyspaces ?? []), ...keyspaces].sort() });
  }
  const failures = ({ reads, writes }: KeyspaceRow) => [...reads.fail, ...writes.fail].flatMap(({ levels }) => levels).length;
  return [...rows.values()].sort((a, b) => failures(b) - failures(a));
}

export function catalogSentence({ voters, voters_up: up }: Availability): string {
  const subject = "Changes of schema, users and topology";
  if (2 * up <= voters) {
    return `${subject} fail, because only ${up} of ${voters} voters ${up === 1 ? "is" : "are"} up.`;
  }
  return `${subject} have their majority${2 * (up - 1) <= voters ? ", but would lose it with one more voter" : ""}.`;
}
