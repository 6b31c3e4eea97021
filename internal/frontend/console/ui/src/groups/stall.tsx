import { Fact } from "../components/layout";
import { Notice } from "../components/states";
import { plural, since, timestamp } from "../format";
import { streamText } from "../streams/labels";

export interface Stall {
  reason: string;
  since: string;
  attempts: number;
  error?: string;
  stream: string;
  id: string;
  events: number;
  advice: string;
}

const escape = (character: string) => `\\u${character.charCodeAt(0).toString(16).padStart(4, "0")}`;

/** Writes a worker's text with escapes for the characters that are invisible, or that reverse the text after them. */
export const plain = (text: string) => text.replace(/(?![\n\t])[\p{Cc}\p{Bidi_Control}]/gu, escape);

/** Why a part does not move, as its worker has reported. */
export function StallDetails({ part, stall }: { part: number; stall: Stall }) {
  return (
    <Notice tone="warning">
      <strong>
        Part {part} is stalled: {plain(stall.reason).replaceAll("_", " ")}
      </strong>
      <p>{stall.advice}</p>
      <dl class="facts">
        <Fact label="Since (UTC)">
          {timestamp(stall.since).slice(0, -4)}, {since(stall.since)} ago
          {stall.attempts > 0 && `, with ${plural(stall.attempts, "attempt")}`}
        </Fact>
        <Fact label={stall.events === 1 ? "Event" : "Batch"}>
          {stall.events !== 1 && `${plural(stall.events, "event")}, from `}
          <code>{plain(stall.id)}</code> of <code>{plain(streamText(stall.stream))}</code>
        </Fact>
        {stall.error && (
          <Fact label="Error">
            <code>{plain(stall.error)}</code>
          </Fact>
        )}
      </dl>
    </Notice>
  );
}
