import type { ComponentChildren } from "preact";
import { useLayoutEffect, useRef } from "preact/hooks";
import { Form } from "./controls";

interface ModalProps {
  title: string;
  onClose: () => void;
  /** While work is in progress, closing the dialog would hide its outcome. */
  busy?: boolean;
  children: ComponentChildren;
}

/** A modal dialog, which is open while it is rendered. */
export function Modal({ title, onClose, busy, children }: ModalProps) {
  const dialog = useRef<HTMLDialogElement>(null);
  useLayoutEffect(() => {
    const element = dialog.current!;
    element.showModal();
    return () => element.close(); // returns the focus
  }, []);
  // A page can refuse only the first Escape, and not all supported browsers know the attribute closedby.
  const reopen = () => dialog.current?.showModal();
  return (
    <dialog ref={dialog} class="card" aria-label={title} onClose={busy ? reopen : onClose} onCancel={(event) => busy && event.preventDefault()}>
      {children}
    </dialog>
  );
}

interface Props extends ModalProps {
  /** The button that submits the dialog. */
  action: ComponentChildren;
  onSubmit: () => unknown;
}

/** A modal question. Cancel has the focus, so a repeated Enter confirms nothing. */
export function Dialog({ title, action, onSubmit, onClose, busy, children }: Props) {
  const cancel = useRef<HTMLButtonElement>(null);
  useLayoutEffect(() => cancel.current!.focus(), []);
  return (
    <Modal title={title} busy={busy} onClose={onClose}>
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
    </Modal>
  );
}
