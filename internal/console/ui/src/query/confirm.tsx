import { Code } from "../components/controls";
import { Dialog } from "../components/dialog";

interface Props {
  statement: string;
  keyspace?: string;
  onRun: () => void;
  onClose: () => void;
}

export function ConfirmStatement({ statement, keyspace, onRun, onClose }: Props) {
  return (
    <Dialog title="Run this destructive statement?" action={<button class="danger">Run it</button>} onSubmit={onRun} onClose={onClose}>
      <Code text={statement} />
      {keyspace && (
        <p>
          Names without a keyspace are in <strong>{keyspace}</strong>.
        </p>
      )}
      <p class="hint">An administrator can bring back tables and keyspaces during the undo window, if the cluster has one. Other drops are final.</p>
    </Dialog>
  );
}
