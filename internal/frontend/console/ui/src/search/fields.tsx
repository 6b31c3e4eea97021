// What a user can do with the fields of the events that a search has found.

import { useEffect, useRef } from "preact/hooks";
import { Icon } from "../components/icon";
import { percent } from "../format";
import { textOf } from "../json";
import { href, type Params, update } from "../router";
import type { StoredEvent } from "../streams/events";
import { fieldsOf } from "../streams/fields";
import { streamLink } from "../streams/folders";
import { position } from "./requests";
import { idFields, sameIdSearch } from "./same";

const maxColumns = 20;
const maxOffered = 100;

/** The parameter "columns" separates names by commas, and has "%2C" for a comma and "%25" for "%". */
export const columnsOf = (parameter = "") =>
  [...new Set(parameter.split(","))]
    .filter((name) => name !== "")
    .slice(0, maxColumns)
    .map((name) => name.replace(/%2[C5]/g, decodeURIComponent));

function toggleColumn(columns: string[], name: string) {
  const chosen = columns.includes(name) ? columns.filter((other) => other !== name) : [...columns, name];
  update({ columns: chosen.map((column) => column.replace(/[,%]/g, encodeURIComponent)).join(",") }, "replace");
}

/** Field names with the number of events that have each, the commonest first. */
function fieldCounts(events: StoredEvent[]): Map<string, number> {
  const counts = new Map<string, number>();
  for (const name of events.flatMap((event) => [...new Set(fieldsOf(event).map((field) => field.name))])) {
    counts.set(name, (counts.get(name) ?? 0) + 1);
  }
  counts.delete("");
  return new Map([...counts].sort((a, b) => b[1] - a[1]).slice(0, maxOffered));
}

export function ColumnPicker({ events, columns }: { events: StoredEvent[]; columns: string[] }) {
  const menu = useRef<HTMLDetailsElement>(null);
  useEffect(() => {
    const closeOutside = (event: Event) => menu.current?.contains(event.target as Node) || menu.current?.removeAttribute("open");
    addEventListener("pointerdown", closeOutside);
    return () => removeEventListener("pointerdown", closeOutside);
  }, []);
  const closeOnEscape = (event: KeyboardEvent) => {
    if (event.key === "Escape") {
      menu.current?.removeAttribute("open");
      menu.current?.querySelector("summary")?.focus();
    }
  };
  const counts = fieldCounts(events);
  const names = [...new Set([...counts.keys(), ...columns])];
  return (
    <details ref={menu} class="column-picker" onKeyDown={closeOnEscape}>
      <summary>
        <Icon name="columns" />
        Columns
      </summary>
      <div class="card" role="group" aria-label="Columns">
        <p class="hint">{names.length > 0 ? "Fields of the events shown" : "These events have no fields"}</p>
        {names.map((name) => (
          <label key={name}>
            <input type="checkbox" aria-label={name} checked={columns.includes(name)} onChange={() => toggleColumn(columns, name)} />
            <code class="clip grow">{name}</code>
            <small>{percent((counts.get(name) ?? 0) / events.length)}</small>
          </label>
        ))}
      </div>
    </details>
  );
}

export function EventActions({ event, params }: { event: StoredEvent; params: Params }) {
  return (
    <div class="event-actions">
      <a class="button" href={href("search", { ...params, around: position(event) })}>
        <Icon name="around" />
        Events around
      </a>
      <a class="button" href={streamLink(event.stream!)} title="Open the stream">
        <Icon name="streams" />
        {event.set ? "Open the stream" : <span class="name">{event.stream}</span>}
      </a>
      {idFields(event).map((field, i) => (
        <a key={i} class="button" href={href("search", sameIdSearch(event, field, params, Date.now()))} title={`Search all streams for ${textOf(field.json)}`}>
          <Icon name="search" />
          <span class="clip">Same {field.name}</span>
        </a>
      ))}
    </div>
  );
}
