import { Code } from "../components/controls";
import { Dialog } from "../components/dialog";
import { useSession } from "../permissions";
import type { Loss } from "./statement";

interface Props {
  statement: string;
  keyspace?: string;
  loss: Loss;
  onRun: () => void;
  onClose: () => void;
}

export function ConfirmStatement({ statement, keyspace, loss, onRun, onClose }: Props) {
  const { cluster = location.host } = useSession();
  return (
    <Dialog title="Run this destructive statement?" action={<button class="danger">Run it</button>} onSubmit={onRun} onClose={onClose}>
      <Code text={statement} />
      <p>
        In the cluster <strong>{cluster}</strong>, this deletes {loss.what}.
      </p>
      {keyspace && (
        <p>
          Names without a keyspace are in <strong>{keyspace}</strong>.
        </p>
      )}
      <p class="hint">{loss.undoable ? "An administrator can bring the rows back during the undo window, if the cluster has one. After that they are gone for good." : "This cannot be undone."}</p>
    </Dialog>
  );
}
