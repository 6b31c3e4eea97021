import { textOf } from "../json";
import type { Params } from "../router";
import { canFilter, narrowedLink } from "../search/narrow";
import type { StoredEvent } from "./events";
import { fieldsOf, type Kind } from "./fields";
import { Chip, Tenant } from "./stream-name";

const sections: [string, Kind[]][] = [
  ["Labels", ["label"]],
  ["Metadata", ["metadata"]],
  ["Fields", ["json", "logfmt", "parsed"]],
];

/** An opened event's labels, metadata and fields. A click on one narrows the search. */
export function EventFields({ event, search }: { event: StoredEvent; search: Params }) {
  // The line shows its other fields. Labels and metadata show nowhere else.
  const offered = fieldsOf(event).filter((field) => field.kind === "label" || field.kind === "metadata" || canFilter(field));
  const filled = sections.map(([title, kinds]) => ({ title, fields: offered.filter(({ kind }) => kinds.includes(kind)) })).filter(({ fields }) => fields.length > 0);
  if (filled.length === 0) {
    return null;
  }
  return (
    <dl class="event-fields">
      {filled.map(({ title, fields }) => (
        <div key={title} role="group" aria-label={title}>
          <dt>{title}</dt>
          <dd class="labels all">
            {title === "Labels" && <Tenant set={event.set!} />}
            {fields.map((field, i) => (
              <Chip key={i} name={field.name} value={textOf(field.json)} href={canFilter(field) ? narrowedLink(search, event, field) : undefined} />
            ))}
          </dd>
        </div>
      ))}
    </dl>
  );
}
