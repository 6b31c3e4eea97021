// The points of the traffic charts, for the cluster and for each member.

import type { Traffic } from "../types";
import { type Rates, rates } from "./rates";

type Readings = Traffic["members"];

export interface Point {
  /** Unix seconds, by the browser's clock. */
  time: number;
  cluster: Rates;
  members: Record<string, Rates>;
}

export function pointOf(time: number, before: Readings, after: Readings): Point {
  const members = Object.entries(after).map(([id, counters]) => [id, rates(before, { [id]: counters })]);
  return { time, cluster: rates(before, after), members: Object.fromEntries(members) };
}

/**
 * Turns the readings that the members have kept into points, which end with the present reading.
 * Members read at the same interval but not at the same moments, so a point combines each member's
 * n-th last reading, at their mean age. Ages come from uptimes, and so no two clocks have to agree.
 */
export function earlierPoints(now: number, present: Readings): Point[] {
  const members = Object.entries(present).map(([id, counters]) => ({ id, counters, series: [...(counters.earlier ?? []), counters] }));
  const having = (back: number) => members.filter(({ series }) => series.length > back);
  const readings = (back: number): Readings => Object.fromEntries(having(back).map(({ id, series }) => [id, series.at(-1 - back)!]));
  const points: Point[] = [];
  for (let back = 0; having(back + 1).length > 0; back++) {
    const ages = having(back + 1).map(({ counters, series }) => counters.uptime_seconds - series.at(-1 - back)!.uptime_seconds);
    const meanAge = ages.reduce((a, b) => a + b) / ages.length;
    points.push(pointOf(now - meanAge, readings(back + 1), readings(back)));
  }
  return points.sort((a, b) => a.time - b.time);
}
