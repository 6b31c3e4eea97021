import { useEffect, useState } from "preact/hooks";
import { ApiError } from "../api";
import { Code, Field, Segments } from "../components/controls";
import { Dialog } from "../components/dialog";
import { ErrorNotice, Notice } from "../components/states";
import { plural } from "../format";
import { useAction } from "../load";
import { useSession } from "../permissions";
import { shellWord } from "./shell-word";
import { merge, type OfflineTable, type Outcome, undrop } from "./undrop";

const ways = {
  Undrop: "The table comes back under its name. If the name has got new rows since, that is refused: choose another way.",
  Merge: "The old rows are copied beside those written since. Later writes and deletes take precedence. All nodes must be up.",
  Rename: "The table comes back under another name, in a keyspace with the same replication.",
};

type Way = keyof typeof ways;

/** The node's advice names flags of the command, so the dialog gives its own. */
function withOwnAdvice(error: Error | undefined, way: Way, mergeable: boolean): Error | undefined {
  const refusal = error instanceof ApiError && error.refusal;
  if (!refusal) {
    return error;
  }
  const advice = {
    Undrop: mergeable ? "Choose Merge or Rename." : "Choose Rename.",
    Merge: "Choose Rename to have the old rows under another name.",
    Rename: "Enter another name.",
  };
  const unfinished = "The merge is unfinished, so the offline copy is kept. Merge again to finish it, or choose Rename.";
  return new Error(`${refusal.cause}. ${refusal.reason === "merge_unfinished" ? unfinished : advice[way]}`);
}

export function UndoDialog({ table, onDone, onClose }: { table: OfflineTable; onDone: (outcome: Outcome) => void; onClose: () => void }) {
  const { administrator } = useSession();
  const [way, setWay] = useState<Way>("Undrop");
  const [name, setName] = useState(`${table.table}_old`);
  const [tried, setTried] = useState<Way>();
  const [merged, setMerged] = useState(0);
  // A merge must not go on unseen after the user has left the view.
  const [leaving] = useState(() => new AbortController());
  useEffect(() => () => leaving.abort(), [leaving]);
  const undo = useAction(async () => {
    setTried(way);
    setMerged(0);
    onDone(await (way === "Merge" ? merge(table, setMerged, leaving.signal) : undrop(table, way === "Rename" ? name.trim() : undefined)));
  }, () => `Bring back ${table.table}`);

  const mergeable = table.reason === "truncate" || table.reason === "replace";
  const offered = Object.keys(ways).filter((w) => w !== "Merge" || mergeable);
  const flags = { Undrop: "", Merge: " --merge", Rename: ` --as ${shellWord(name.trim())}` };
  const submit = administrator && (
    <button class="primary" aria-busy={undo.busy}>
      Bring back
    </button>
  );
  return (
    <Dialog title={`Bring back ${table.table}`} action={submit} busy={undo.busy} onSubmit={() => administrator && undo.run()} onClose={onClose}>
      <div>
        <Segments label="How" value={way} options={offered} onChange={(chosen) => undo.busy || setWay(chosen as Way)} />
      </div>
      <p>{ways[way]}</p>
      {way === "Rename" && (
        <Field label="New name">
          <input required readOnly={undo.busy} spellcheck={false} autocapitalize="none" value={name} onInput={(e) => setName(e.currentTarget.value)} />
        </Field>
      )}
      {!administrator && (
        <div class="stack tight">
          <p class="hint">This needs an administrator, and an open cluster's console has no login. Run this on a node's machine:</p>
          <Code text={`dunlin table undrop ${shellWord(table.table)} --id ${table.id}${flags[way]} --data-dir DIR`} />
        </div>
      )}
      {undo.busy && way === "Merge" && <Notice tone="info">{plural(merged, "row")} merged so far. Keep this page open.</Notice>}
      {way === tried && <ErrorNotice error={withOwnAdvice(undo.error, way, mergeable)} />}
    </Dialog>
  );
}
