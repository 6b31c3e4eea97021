// Delays the default action of SIGINT and SIGTERM until the buffers are flushed.
import { randomUUID } from "node:crypto";
import { BroadcastChannel, isMainThread } from "node:worker_threads";

/** Docker sends SIGKILL after 10 s. */
export const flushMs = 5000;

/** The buffers of one thread, or of one copy of this package. */
export interface Buffers {
  /** Sends events while the program goes on, for at most `flushMs`. */
  drain(): Promise<unknown>;
  /** Is the last call before the signal ends the process, and may block for so long. */
  finish?(ms: number): void;
}

/**
 * Runs in the main thread. Other threads send its text there, so it may use only globals.
 *
 * The listeners stay for good: Node drops a signal that arrives just before its last listener is removed.
 */
function guard(buffers: Buffers, limitMs: number): Set<Buffers> {
  const shared = globalThis as Record<symbol, Set<Buffers> | undefined>;
  const key = Symbol.for("dunlindb.buffers");
  if (shared[key] !== undefined) {
    return shared[key].add(buffers);
  }
  const all = (shared[key] = new Set([buffers]));
  let ending = false;
  for (const signal of ["SIGINT", "SIGTERM"] as const) {
    let wasHandled = false; // by a listener of `once`, which has come first and is gone
    let raised = false;
    const listen = () => {
      if (!raised && !process.listeners(signal).includes(listener)) {
        process.prependListener(signal, listener);
      }
    };
    const listener = () => {
      if (wasHandled || process.listenerCount(signal) > 1) {
        // The program decides. Some libraries end the process only if they find no listener but their own.
        process.off(signal, listener);
        process.nextTick(listen);
      } else if (!ending) {
        ending = true; // programs such as npm and timeout send two signals for one stop
        void end();
      }
    };
    const end = async () => {
      const deadline = Date.now() + limitMs;
      try {
        const late = new Promise((resolve) => setTimeout(resolve, limitMs + 500));
        await Promise.race([late, Promise.allSettled([...all].map((each) => each.drain()))]);
        all.forEach((each) => each.finish?.(Math.max(deadline - Date.now(), 1000)));
      } finally {
        raised = true;
        process.off(signal, listener);
        process.kill(process.pid, signal);
      }
    };
    process.on("removeListener", (name, removed) => {
      if (name === signal && removed !== listener) {
        wasHandled = true;
        process.nextTick(() => (wasHandled = false));
        if (process.listenerCount(signal) === 0) {
          listen(); // a handler that has removed itself may now raise the signal again
        }
      }
    });
    listen();
  }
  return all;
}

/** Stands for another thread's buffers in the main thread, and may use only globals too. */
function guardThread(name: string, limitMs: number, add: typeof guard): void {
  const channel = new globalThis.BroadcastChannel(name);
  const done = new Promise((resolve) => (channel.onmessage = resolve));
  channel.unref();
  const buffers = {
    drain() {
      channel.postMessage("drain");
      return done;
    },
  };
  const all = add(buffers, limitMs);
  void done.then(() => {
    all.delete(buffers);
    channel.close();
  });
}

/** Only the main thread gets signals, and only the inspector lets another thread, such as pino's, run code there. */
async function guardFromThread(buffers: Buffers): Promise<void> {
  const name = `dunlindb ${randomUUID()}`;
  const channel = new BroadcastChannel(name);
  const done = () => channel.postMessage("done");
  channel.onmessage = () => void buffers.drain().then(() => buffers.finish?.(0)).finally(done);
  channel.unref();
  process.on("exit", done);

  const session = new (await import("node:inspector")).Session();
  session.connectToMainThread();
  // The inspector interrupts the main thread anywhere, so the call waits for its turn.
  const call = `(${guardThread.toString()})(${JSON.stringify(name)}, ${flushMs}, ${guard.toString()})`;
  session.post("Runtime.evaluate", { expression: `void Promise.resolve().then(() => ${call}).catch(() => {})` });
  session.disconnect();
}

/** A signal that the program handles is left to it. */
export function flushAtSignals(buffers: Buffers): void {
  if (process.pid === 1) {
    return; // the default action does not end the first process of a container
  }
  if (isMainThread) {
    guard(buffers, flushMs);
  } else {
    guardFromThread(buffers).catch((error: unknown) => {
      process.emitWarning(`a signal would lose this thread's buffered events, unless the program handles it: ${String(error)}`, "DunlinWarning");
    });
  }
}
