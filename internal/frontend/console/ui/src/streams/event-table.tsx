import type { ComponentChildren } from "preact";
import { useMemo } from "preact/hooks";
import { Code } from "../components/controls";
import { Icon } from "../components/icon";
import { Missing } from "../components/layout";
import { timestamp } from "../format";
import { indent, matchesIn, matchesInJSON, multilineTexts, type Token } from "../json";
import type { Params } from "../router";
import { canName, narrowedLink } from "../search/narrow";
import { EventFields } from "./event-fields";
import { keyOf, type StoredEvent } from "./events";
import { contentOf, textField } from "./fields";
import { distinctFirst, type Label, sharedNames, streamText } from "./labels";
import { levelOfEvent } from "./level";
import { excerpt, previewOf, readable } from "./preview";
import { FirstLabels, Tenant } from "./stream-name";

/** Beyond these, an element for each token or match would make the page slow. */
const maxHighlightedTokens = 20_000;
const maxMarks = 100;
const labelsInRow = 2;

export interface Presentation {
  /** The search that finds the events, which a click on a label or a field narrows. */
  search: Params;
  /** Whether the events may be of several streams. */
  streams?: boolean;
  /** Fields that have a column. */
  columns?: string[];
  highlight?: RegExp;
  /** Shown below an opened event's id. */
  details?: (event: StoredEvent) => ComponentChildren;
}

interface Props extends Presentation {
  label?: string;
  events: StoredEvent[];
  /** The key of the event whose details show. */
  opened?: string;
  onOpen: (key: string | undefined) => void;
  /** The key of the event that the others are shown around. */
  anchor?: string;
}

/** What all pushed events of a table have alike, and a row therefore need not show. */
interface Common {
  labels: string[];
  tenant: boolean;
}

export function EventTable(props: Props) {
  const { label = "Events", events, streams, columns = [] } = props;
  const common = useMemo((): Common => {
    const sets = events.flatMap(({ set }) => set ?? []);
    return { labels: sharedNames(sets), tenant: sets.every(({ tenant }) => tenant === sets[0]!.tenant) };
  }, [events]);
  return (
    <div class="scroll">
      <table class="events" aria-label={label} onKeyDown={moveFocus}>
        <thead>
          <tr>
            <th>Time (UTC)</th>
            <th>Type</th>
            {streams && <th>Stream</th>}
            {columns.map((name) => (
              <th key={name} title={name}>
                <span class="clip">{name}</span>
              </th>
            ))}
            <th>Data</th>
          </tr>
        </thead>
        <tbody>
          {events.map((event) => (
            <Row key={keyOf(event)} event={event} table={props} common={common} />
          ))}
        </tbody>
      </table>
    </div>
  );
}

/** The arrow keys move from one event to the next. */
function moveFocus(event: KeyboardEvent) {
  const offset = { ArrowDown: 1, ArrowUp: -1 }[event.key];
  const buttons = [...(event.currentTarget as Element).querySelectorAll<HTMLElement>(".when button")];
  const index = buttons.indexOf(event.target as HTMLElement);
  if (offset && index >= 0) {
    event.preventDefault();
    buttons[index + offset]?.focus();
  }
}

function Row({ event, table, common }: { event: StoredEvent; table: Props; common: Common }) {
  const { search, opened, onOpen, anchor, streams, columns, highlight, details } = table;
  const key = keyOf(event);
  const open = key === opened;
  const level = useMemo(() => levelOfEvent(event), [event]);
  const cells = useMemo(() => dataCells(event, columns ?? [], highlight), [event, columns, highlight]);
  const toggle = (click: MouseEvent) => {
    // A drag that selects text is no request to open the event.
    if (click.detail === 0 || getSelection()?.isCollapsed !== false) {
      onOpen(open ? undefined : key);
    }
  };
  return (
    <>
      {/* The button's click bubbles to the row, which gives the keyboard the same action. */}
      <tr class={`clickable ${level ? `level-${level}` : "neutral"}${open ? " selected" : ""}`} aria-current={key === anchor || undefined} onClick={toggle}>
        <td class="when">
          <button class="plain" aria-expanded={open}>
            <Icon name="chevron" />
            {timestamp(event.time)}
          </button>
        </td>
        <td class="type">
          {event.type ? (
            <span class="badge" title={event.type}>
              {event.type}
            </span>
          ) : (
            <Missing />
          )}
        </td>
        {streams && <StreamCell event={event} search={search} common={common} />}
        {cells}
      </tr>
      {open && (
        <tr class="detail">
          <td colSpan={3 + Number(!!streams) + (columns?.length ?? 0)}>
            <p class="hint">
              <span>
                Id <code>{event.id}</code>
              </span>{" "}
              <span>
                Time <code>{event.time}</code>
              </span>
            </p>
            {details?.(event)}
            <EventFields event={event} search={search} />
            {event.set ? <Line event={event} highlight={highlight} /> : <Data json={event.data} highlight={highlight} />}
          </td>
        </tr>
      )}
    </>
  );
}

function StreamCell({ event, search, common }: { event: StoredEvent; search: Params; common: Common }) {
  const { set, stream = "" } = event;
  const link = ({ name, value }: Label) => (canName(name) ? narrowedLink(search, event, textField("label", name, value)) : undefined);
  return (
    <td class="stream" title={streamText(stream)}>
      {set ? (
        <span class="labels">
          {!common.tenant && <Tenant set={set} />}
          <FirstLabels labels={distinctFirst(set, common.labels)} most={labelsInRow} link={link} />
        </span>
      ) : (
        <span class="name">{stream}</span>
      )}
    </td>
  );
}

function dataCells(event: StoredEvent, columns: string[], highlight?: RegExp) {
  const { fields } = contentOf(event);
  const parts = previewOf(event, columns, highlight);
  return (
    <>
      {columns.map((name) => {
        const field = fields.find((candidate) => candidate.name === name);
        return (
          <td key={name} class="column" data-name={name}>
            {field ? <code class="clip">{marked(excerpt(readable(field.json, highlight), highlight), highlight)}</code> : <Missing />}
          </td>
        );
      })}
      <td class="fill">
        <code class="clip">
          {event.__error__ && <span class="badge warning">{event.__error__}</span>}
          {parts.map(({ name, text }, i) => (
            <span key={i} class={name === undefined ? "message" : undefined}>
              {name !== undefined && `${name}=`}
              {marked(text, highlight)}{" "}
            </span>
          ))}
        </code>
      </td>
    </>
  );
}

/** A text with its matches in mark elements. */
export function marked(text: string, pattern?: RegExp, find = matchesIn): ComponentChildren {
  const pieces: ComponentChildren[] = [];
  let end = 0;
  for (const [from, to] of pattern ? find(text, pattern) : []) {
    if (pieces.length === 2 * maxMarks) {
      break;
    }
    pieces.push(text.slice(end, from), <mark>{text.slice(from, to)}</mark>);
    end = to;
  }
  return [...pieces, text.slice(end)];
}

function MultilineTexts({ texts, highlight }: { texts: { name?: string; text: string }[]; highlight?: RegExp }) {
  return (
    <>
      {texts.map(({ name, text }, i) => (
        <figure key={i} class="multiline">
          {name && <figcaption class="hint">{name}</figcaption>}
          <Code text={text}>{marked(text, highlight)}</Code>
        </figure>
      ))}
    </>
  );
}

/** A pushed event's fields of several lines, and then its line as it was sent. */
function Line({ event, highlight }: { event: StoredEvent; highlight?: RegExp }) {
  return useMemo(() => {
    const { line, fields } = contentOf(event);
    const object = `{${fields.map(({ name, json }) => `${JSON.stringify(name)}:${json}`).join()}}`;
    return (
      <>
        <MultilineTexts texts={multilineTexts(indent(object))} highlight={highlight} />
        <Code text={line}>{marked(line, highlight, event.data.startsWith("{") ? matchesInJSON : matchesIn)}</Code>
      </>
    );
  }, [event, highlight]);
}

/** An event's texts of several lines, and then all its data with the escapes that are stored. */
function Data({ json, highlight }: { json: string; highlight?: RegExp }) {
  return useMemo(() => {
    const tokens = indent(json);
    const colored = ({ kind, text }: Token) => (kind === "plain" ? text : <span class={`json-${kind}`}>{marked(text, highlight, matchesInJSON)}</span>);
    return (
      <>
        <MultilineTexts texts={multilineTexts(tokens)} highlight={highlight} />
        <Code text={tokens.map((token) => token.text).join("")}>{tokens.length > maxHighlightedTokens ? undefined : tokens.map(colored)}</Code>
      </>
    );
  }, [json, highlight]);
}
