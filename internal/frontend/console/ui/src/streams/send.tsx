import { useState } from "preact/hooks";
import { Field, Form } from "../components/controls";
import { Modal } from "../components/dialog";
import { Icon } from "../components/icon";
import { ErrorNotice } from "../components/states";
import { useAction } from "../load";
import { append } from "./events";

interface Props {
  /** Without it, the user names the stream. */
  stream?: string;
  onSent: (stream: string, id: string) => void;
}

export function SendButton({ stream, onSent }: Props) {
  const [open, setOpen] = useState(false);
  const close = () => setOpen(false);
  const [name, setName] = useState(stream ?? "");
  const [type, setType] = useState("test");
  const [data, setData] = useState('{"hello": "world"}');
  const send = useAction(async () => {
    const id = await append(name, type, data);
    close();
    onSent(name, id);
  }, () => `Send an event to ${name}`);
  return (
    <>
      <button class="primary" onClick={() => setOpen(true)}>
        <Icon name="plus" />
        Send event
      </button>
      {open && (
        <Modal title="Send an event" busy={send.busy} onClose={close}>
          <Form class="stack" onSubmit={send.run}>
            <div>
              <h2>Send an event</h2>
              <p class="hint">It is stored at quorum like any other, and the stream's consumers will receive it.</p>
            </div>
            {stream === undefined && (
              <Field label="Stream">
                <input required readOnly={send.busy} spellcheck={false} value={name} onInput={(e) => setName(e.currentTarget.value)} />
              </Field>
            )}
            <Field label="Type">
              <input readOnly={send.busy} spellcheck={false} value={type} onInput={(e) => setType(e.currentTarget.value)} />
            </Field>
            <Field label="Data (JSON)">
              <textarea required readOnly={send.busy} rows={7} spellcheck={false} value={data} onInput={(e) => setData(e.currentTarget.value)} />
            </Field>
            <ErrorNotice error={send.error} />
            <div class="actions">
              <button type="button" aria-disabled={send.busy} onClick={() => send.busy || close()}>
                Cancel
              </button>
              <button class="primary" aria-busy={send.busy}>
                Send
              </button>
            </div>
          </Form>
        </Modal>
      )}
    </>
  );
}
