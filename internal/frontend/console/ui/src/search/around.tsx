// The events before and after one event, whatever the search's filters and range.

import { useEffect, useLayoutEffect, useRef, useState } from "preact/hooks";
import { Segments } from "../components/controls";
import { Icon } from "../components/icon";
import { Await, Notice } from "../components/states";
import { useLoad } from "../load";
import { type Params, updateView } from "../router";
import { EventTable } from "../streams/event-table";
import { keyOf, type StoredEvent } from "../streams/events";
import { folderOf } from "../streams/folders";
import { logQuery, type Scope } from "./logql";
import { scopeSearch } from "./params";
import { always, type LogSearch, position, readEvents, streamAt } from "./requests";

const pageSize = 25;
const maxOnEachSide = 500;
const reaches = ["Stream", "Folder", "All streams"];

function scopeOf(stream: string, reach: string): Scope {
  const name = { Stream: stream, Folder: folderOf(stream) }[reach] ?? "";
  return { name, prefix: reach !== "Stream" };
}

/** Reads so many events after a cursor, or all that there are. Pages of large events are short. */
async function readUpTo(search: LogSearch, wanted: number, from: string | undefined, signal: AbortSignal) {
  const events: StoredEvent[] = [];
  let cursor = from;
  do {
    const page = await readEvents(search, wanted - events.length, cursor, signal);
    events.push(...page.events);
    cursor = page.next;
  } while (cursor && events.length < wanted);
  return { events, more: !!cursor };
}

async function readAround(at: string, reach: string, wanted: { older: number; newer: number }, r: string | undefined, signal: AbortSignal) {
  const search = { query: logQuery({ scope: scopeOf(streamAt(at), reach) }), r, ...always };
  const older = await readUpTo({ ...search, direction: "backward" }, wanted.older, at, signal);
  // A cursor excludes its own event, so the way forward starts at the event before.
  const newer = await readUpTo({ ...search, direction: "forward" }, wanted.newer + 1, older.events[0] && position(older.events[0]), signal);
  return { events: [...older.events.toReversed(), ...newer.events], older: older.more, newer: newer.more };
}

export function Around({ at, params: { from, to, r } }: { at: string; params: Params }) {
  const dialog = useRef<HTMLDialogElement>(null);
  const [reach, setReach] = useState("Stream");
  const [wanted, setWanted] = useState({ older: pageSize, newer: pageSize });
  const [opened, setOpened] = useState<string>();
  // The key omits "wanted", so that the rows stay while more are loaded.
  const loaded = useLoad([reach], (signal) => readAround(at, reach, wanted, r, signal));
  const anchor = loaded.data?.events.find((event) => position(event) === at);
  const ready = !!loaded.data;
  useLayoutEffect(() => dialog.current!.showModal(), []);
  useEffect(() => dialog.current?.querySelector("[aria-current]")?.scrollIntoView({ block: "center" }), [ready, reach]);

  const more = (side: "older" | "newer") => {
    const extend = () => {
      setWanted({ ...wanted, [side]: wanted[side] + pageSize });
      loaded.reload();
    };
    const offered = loaded.data?.[side] && wanted[side] < maxOnEachSide;
    return <div class="more">{offered ? <button onClick={extend}>Show {side}</button> : !loaded.data?.[side] && <span class="hint">No {side} events</span>}</div>;
  };
  return (
    <dialog ref={dialog} class="card around" aria-label="Events around" onClose={() => updateView("search", { around: undefined }, "replace")}>
      <header>
        <h2 class="grow">Events around</h2>
        <Segments label="From" value={reach} options={reaches} onChange={setReach} />
        <button class="quiet" aria-label="Close" onClick={() => dialog.current?.close()}>
          <Icon name="close" />
        </button>
      </header>
      <div class="listing">
        <Await loaded={loaded}>
          {({ events }) => (
            <>
              {!anchor && <Notice tone="warning">The event itself was not found. It may have been deleted.</Notice>}
              {more("older")}
              <EventTable label="Events around" events={events} search={{ ...scopeSearch(scopeOf(streamAt(at), reach)), from, to, r }} streams anchor={anchor && keyOf(anchor)} opened={opened} onOpen={setOpened} />
              {more("newer")}
            </>
          )}
        </Await>
      </div>
    </dialog>
  );
}
