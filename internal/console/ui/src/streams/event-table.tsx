import { Fragment } from "preact";
import { useMemo } from "preact/hooks";
import { Code } from "../components/controls";
import { Icon } from "../components/icon";
import { Badge, Missing } from "../components/layout";
import { timestamp } from "../format";
import { indent } from "../json";
import type { StoredEvent } from "./events";

const previewLength = 300;
/** Beyond this, an element for each token would make the page slow. */
const maxHighlightedTokens = 20_000;

interface Props {
  events: StoredEvent[];
  opened?: string;
  onOpen: (id: string | undefined) => void;
}

export function EventTable({ events, opened, onOpen }: Props) {
  return (
    <div class="scroll">
      <table class="events" aria-label="Events">
        <thead>
          <tr>
            <th>Time (UTC)</th>
            <th>Type</th>
            <th>Data</th>
          </tr>
        </thead>
        <tbody>
          {events.map((event) => {
            const open = event.id === opened;
            return (
              <Fragment key={event.id}>
                {/* The button's click bubbles to the row, which gives the keyboard the same action. */}
                <tr class={open ? "clickable selected" : "clickable"} onClick={() => onOpen(open ? undefined : event.id)}>
                  <td>
                    <button class="plain" aria-expanded={open}>
                      <Icon name="chevron" />
                      {timestamp(event.time)}
                    </button>
                  </td>
                  <td>{event.type ? <Badge title={event.type}>{event.type}</Badge> : <Missing />}</td>
                  <td class="fill">
                    <code class="clip">{event.data.slice(0, previewLength)}</code>
                  </td>
                </tr>
                {open && <Detail event={event} />}
              </Fragment>
            );
          })}
        </tbody>
      </table>
    </div>
  );
}

function Detail({ event }: { event: StoredEvent }) {
  const data = useMemo(() => {
    const tokens = indent(event.data);
    const text = tokens.map((token) => token.text).join("");
    if (tokens.length > maxHighlightedTokens) {
      return <Code text={text} />;
    }
    return <Code text={text}>{tokens.map(({ kind, text }) => (kind === "plain" ? text : <span class={`json-${kind}`}>{text}</span>))}</Code>;
  }, [event.data]);
  return (
    <tr class="detail">
      <td colSpan={3}>
        <p class="hint">
          Id <code>{event.id}</code> Time <code>{event.time}</code>
        </p>
        {data}
      </td>
    </tr>
  );
}
