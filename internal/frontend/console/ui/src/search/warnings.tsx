// What the node and the marks of events say about a result.

import { Notice } from "../components/states";
import { plural } from "../format";
import type { StoredEvent } from "../streams/events";

export function Warnings({ warnings }: { warnings: string[] }) {
  if (warnings.length === 0) {
    return null;
  }
  return (
    <div class="warnings">
      <Notice tone="warning">
        {warnings.map((warning) => (
          <p key={warning}>{warning}</p>
        ))}
      </Notice>
    </div>
  );
}

const meanings: Record<string, string> = {
  JSONParserErr: ': the line is not a JSON object. To leave such events out, add | __error__="" after json',
  LogfmtParserErr: ': the line is not valid logfmt. To leave such events out, add | __error__="" after logfmt',
  TemplateFormatErr: ": a template has failed on the event",
  LabelFilterErr: ': a compared label is not a number, so the event has passed unjudged. To leave such events out, add | __error__="" after the comparison',
  LabelsTooLarge: ": the labels exceed 2 MiB, so some are missing",
  LineTooLarge: ": the formatted line would exceed 2 MiB, so the line is shown as stored",
};

/** A sentence for each kind of mark. The console counts, because the node sees only one page. */
export function failureRemarks(events: StoredEvent[]): string[] {
  const counts = new Map<string, number>();
  for (const { __error__: reason } of events) {
    if (reason) {
      counts.set(reason, (counts.get(reason) ?? 0) + 1);
    }
  }
  return [...counts].map(([reason, n]) => `The list has ${plural(n, "event")} marked with ${reason}${meanings[reason] ?? ""}.`);
}
