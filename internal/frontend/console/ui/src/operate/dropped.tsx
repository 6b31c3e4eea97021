import { useState } from "preact/hooks";
import { get } from "../api";
import { Icon } from "../components/icon";
import { Badge, Card, Missing, PageHeader } from "../components/layout";
import { Await, Empty, Notice } from "../components/states";
import { bytes, capitalize, duration, plural, since, timestamp } from "../format";
import { useLoad } from "../load";
import { UndoDialog } from "./undo-dialog";
import type { OfflineTable, Outcome } from "./undrop";

interface Listing {
  tables: OfflineTable[] | null;
  members_missing?: number;
}

const everyMs = 5000;
const soonSeconds = 3600;

const reasons = { drop: "DROP TABLE", drop_keyspace: "DROP KEYSPACE", truncate: "TRUNCATE", replace: "Replaced", restore: "Being restored" };

export function Dropped() {
  const listing = useLoad([], (signal) => get<Listing>("v1/offline-tables", {}, signal), everyMs);
  const [chosen, setChosen] = useState<OfflineTable>();
  const [outcome, setOutcome] = useState<Outcome>();
  const choose = (table: OfflineTable) => {
    setOutcome(undefined);
    setChosen(table);
  };
  const finish = (done: Outcome) => {
    setChosen(undefined);
    setOutcome(done);
    listing.reload();
  };
  return (
    <>
      <PageHeader title="Dropped tables" note="A dropped or truncated table keeps its rows until its undo window ends, or a disk is full" />
      {outcome && <Notice tone="good">{outcome.summary}</Notice>}
      {outcome?.warnings.map((warning) => (
        <Notice key={warning} tone="warning">
          {capitalize(warning)}
        </Notice>
      ))}
      <Card>
        <Await loaded={listing}>{(data) => <OfflineTables listing={data} onUndo={choose} />}</Await>
      </Card>
      {chosen && <UndoDialog table={chosen} onDone={finish} onClose={() => setChosen(undefined)} />}
    </>
  );
}

function OfflineTables({ listing, onUndo }: { listing: Listing; onUndo: (table: OfflineTable) => void }) {
  if (!listing.tables?.length) {
    return (
      <Empty icon="dropped" title="Nothing to undo">
        Tables appear here after DROP TABLE, DROP KEYSPACE or TRUNCATE.
      </Empty>
    );
  }
  const missing = listing.members_missing;
  return (
    <div class="scroll">
      <table class="stacked" aria-label="Dropped tables">
        <thead>
          <tr>
            <th>Table</th>
            <th>Cause</th>
            <th>When</th>
            <th>Undo ends</th>
            <th>Size</th>
            <th aria-label="Action" />
          </tr>
        </thead>
        <tbody>
          {listing.tables.map((table) => (
            <tr key={table.id}>
              <td>
                <strong class="clip">{table.table}</strong>
                <small>id {table.id}</small>
              </td>
              <td>
                <Badge title={table.label}>{reasons[table.reason] ?? table.reason}</Badge>
              </td>
              <td data-label="When" title={`${timestamp(table.since)} UTC`}>
                {since(table.since)} ago
              </td>
              <td data-label="Undo ends">
                <UndoEnd table={table} />
              </td>
              <td data-label="Size">
                {bytes(table.bytes)}
                <small>{missing ? `without ${plural(missing, "node")}` : "on all replicas"}</small>
              </td>
              <td class="number">
                {table.reason !== "restore" && (
                  <button aria-label={`Undo ${table.table}`} onClick={() => onUndo(table)}>
                    <Icon name="dropped" />
                    Undo
                  </button>
                )}
              </td>
            </tr>
          ))}
        </tbody>
      </table>
    </div>
  );
}

function UndoEnd({ table }: { table: OfflineTable }) {
  if (table.merging) {
    return <Badge tone="warning">Kept until its merge ends</Badge>;
  }
  return table.until ? <Remaining until={table.until} /> : <Missing />;
}

function Remaining({ until }: { until: string }) {
  const seconds = (Date.parse(until) - Date.now()) / 1000;
  const text = `in ${duration(seconds)}`;
  return <span title={`${timestamp(until)} UTC`}>{seconds < soonSeconds ? <Badge tone="warning">{text}</Badge> : text}</span>;
}
