import { Code } from "../components/controls";
import { Fact } from "../components/layout";
import { count, duration, timestamp } from "../format";
import { streamText } from "../streams/labels";
import { plain } from "./stall";

interface Letter {
  id: string;
  time: string;
  error: string;
  stream: string;
  event_id: string;
  dead_letter_stream: string;
}

export interface DeadLetters {
  streams: string[];
  count?: { written: number; waiting: number; replayed: number; dismissed: number; failed?: number; accuracy: string; oldest_age_seconds: number };
  advice?: string;
  newest?: Letter[];
}

/** The number of a group's waiting letters. It is never 0 unless a node has counted that. */
export function WaitingLetters({ letters }: { letters?: DeadLetters }) {
  const counted = letters?.count;
  if (!counted) {
    return <span class="muted">unknown</span>;
  }
  if (counted.waiting === 0) {
    return <>0</>;
  }
  return (
    <>
      <span class="toned warning">{(counted.accuracy === "counted" ? "" : "at least ") + count(counted.waiting)}</span>{" "}
      <small>the oldest for {duration(counted.oldest_age_seconds)}</small>
    </>
  );
}

/** A group's dead letters, with the errors of the newest that wait. */
export function LetterList({ group, letters }: { group: string; letters?: DeadLetters }) {
  const { count: counted, streams = [], newest = [], advice } = letters ?? {};
  const waiting = counted?.waiting ?? 0;
  return (
    <>
      <div class="group-notices">
        <p>
          Dead letters that wait: <WaitingLetters letters={letters} />
        </p>
        {counted && streams.length > 0 && (
          <p>
            {count(counted.written)} written to <code>{plain(streams.join(", "))}</code>, {count(counted.replayed)} replayed, {count(counted.dismissed)} dismissed.
            {!!counted.failed && ` ${count(counted.failed)} failed again in a replay.`}
            {newest.length < waiting && ` This page lists ${count(newest.length)}: at most 100, from the streams that you may read.`}
          </p>
        )}
        {advice && <p>{advice}</p>}
        {waiting > 0 && (
          <dl class="facts commands">
            <Fact label="Replay them">
              <Code text={`dunlin group replay ${group} --exec COMMAND`} />
            </Fact>
            <Fact label="Give them up">
              <Code text={`dunlin group dismiss ${group}`} />
            </Fact>
          </dl>
        )}
      </div>
      {newest.length > 0 && <LetterTable letters={newest} />}
    </>
  );
}

function LetterTable({ letters }: { letters: Letter[] }) {
  return (
    <div class="scroll">
      <table class="stacked" aria-label="Dead letters">
        <thead>
          <tr>
            <th>Failed at (UTC)</th>
            <th>Event</th>
            <th>Error</th>
          </tr>
        </thead>
        <tbody>
          {letters.map((l) => (
            <tr key={l.dead_letter_stream + l.id}>
              <td data-label="Failed at (UTC)">{timestamp(l.time).slice(0, -4)}</td>
              <td data-label="Event" class="wrap">
                <code>{l.stream ? plain(streamText(l.stream)) : "(malformed letter)"}</code>
                <small>{plain(l.event_id)}</small>
              </td>
              <td data-label="Error" class="wrap">
                <code>{plain(l.error)}</code>
              </td>
            </tr>
          ))}
        </tbody>
      </table>
    </div>
  );
}
