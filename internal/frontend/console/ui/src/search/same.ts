// The search for the events that share an id with one event.

import { textOf } from "../json";
import type { Params } from "../router";
import type { StoredEvent } from "../streams/events";
import { type Field, fieldsOf } from "../streams/fields";
import { allTime, defaultFrom, endOfTime, formatTime, parseTime } from "./range";

/** How far before and after its event the search reaches, at the least. */
const reachMs = 86_400_000;

const namedAsId = ({ name }: Field) => /(^|[_.-])(id|ID|uid|uuid)$|[a-z](Id|ID)$/.test(name);

/** One word that names something, such as a request id or an address. A time, a measurement or a small number does not. */
function isId(field: Field): boolean {
  const text = textOf(field.json);
  if (field.kind === "label" || !/^[\w.:@/+=-]{3,128}$/.test(text) || /^(-?\d+\.\d+|-?\d{1,5}|\d{4}-\d\d-\d\dT.*|null|true|false)$/.test(text)) {
    return false;
  }
  return namedAsId(field) || (text.length >= 6 && /\d/.test(text));
}

/** All of an event's ids. Those whose name says so come first. */
export const idFields = (event: StoredEvent) =>
  fieldsOf(event)
    .filter(isId)
    .sort((a, b) => Number(namedAsId(b)) - Number(namedAsId(a)));

/** Searches all streams. The range is widened, because one that was zoomed to the event would hide the others. */
export function sameIdSearch(event: StoredEvent, { json }: Field, { from = defaultFrom, to, r, columns }: Params, now: number): Params {
  const time = Date.parse(event.time);
  const earliest = Math.max(time - reachMs, 0);
  const latest = Math.min(time + reachMs, endOfTime);
  const beginsEarlier = from === allTime || parseTime(from, now) <= earliest;
  const endsLater = !to || parseTime(to, now) >= latest;
  return {
    text: json.replace(/^"|"$/g, ""),
    word: "1",
    from: beginsEarlier ? from : formatTime(earliest),
    to: endsLater ? to : formatTime(latest),
    r,
    columns,
  };
}
