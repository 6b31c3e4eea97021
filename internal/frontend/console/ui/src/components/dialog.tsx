import type { ComponentChildren } from "preact";
import { useLayoutEffect, useRef } from "preact/hooks";
import { Form } from "./controls";

interface Props {
  title: string;
  /** The button that submits the dialog. */
  action: ComponentChildren;
  onSubmit: () => unknown;
  onClose: () => void;
  /** While work is in progress, closing the dialog would hide its outcome. */
  busy?: boolean;
  children: ComponentChildren;
}

/** A modal question, which is open while it is rendered. Cancel has the focus, so a repeated Enter confirms nothing. */
export function Dialog({ title, action, onSubmit, onClose, busy, children }: Props) {
  const dialog = useRef<HTMLDialogElement>(null);
  const cancel = useRef<HTMLButtonElement>(null);
  useLayoutEffect(() => {
    const element = dialog.current!;
    element.showModal();
    cancel.current!.focus();
    return () => element.close(); // returns the focus
  }, []);
  return (
    <dialog ref={dialog} class="card" aria-label={title} onClose={onClose} onCancel={(event) => busy && event.preventDefault()}>
      <Form class="stack" onSubmit={onSubmit}>
        <h2>{title}</h2>
        {children}
        <div class="actions">
          <button ref={cancel} type="button" aria-disabled={busy} onClick={() => busy || onClose()}>
            Cancel
          </button>
          {action}
        </div>
      </Form>
    </dialog>
  );
}
