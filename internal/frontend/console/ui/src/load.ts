import { createContext } from "preact";
import { useContext, useEffect, useRef, useState } from "preact/hooks";
import { asError } from "./api";

export interface Loaded<T> {
  /** The last result. It stays when a refresh fails. */
  data?: T;
  error?: Error;
  reload: () => void;
}

export function pause(ms: number, signal: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    const done = () => {
      clearTimeout(timer);
      signal.removeEventListener("abort", done);
      resolve();
    };
    const timer = setTimeout(done, ms);
    signal.addEventListener("abort", done);
  });
}

export function useVisible(): boolean {
  const [visible, setVisible] = useState(!document.hidden);
  useEffect(() => {
    const follow = () => setVisible(!document.hidden);
    document.addEventListener("visibilitychange", follow);
    return () => document.removeEventListener("visibilitychange", follow);
  }, []);
  return visible;
}

/**
 * Loads whenever the key changes, and then every so often while the tab is visible. The key lists
 * all that the result depends on; null loads nothing. Requests never overlap, so a slow node gets fewer.
 */
export function useLoad<T>(key: unknown[] | null, load: (signal: AbortSignal) => Promise<T>, everyMs?: number): Loaded<T> {
  const id = key && JSON.stringify(key);
  const [state, setState] = useState<{ id?: string; data?: T; error?: Error }>({});
  const [attempt, setAttempt] = useState(0);
  const latest = useRef(load);
  latest.current = load;
  const suspended = !useVisible() && everyMs !== undefined;

  useEffect(() => {
    if (id === null || suspended) {
      return;
    }
    const controller = new AbortController();
    const { signal } = controller;
    const run = async () => {
      while (!signal.aborted) {
        const outcome = await latest.current(signal).then(
          (data) => ({ data }),
          (thrown) => ({ error: asError(thrown) }),
        );
        if (signal.aborted) {
          return;
        }
        setState((old) => ({ id, data: old.id === id ? old.data : undefined, ...outcome }));
        if (everyMs === undefined) {
          return;
        }
        await pause(everyMs, signal);
      }
    };
    void run();
    return () => controller.abort();
  }, [id, attempt, suspended, everyMs]);

  const reload = () => setAttempt((n) => n + 1);
  return state.id === id ? { data: state.data, error: state.error, reload } : { reload };
}

export interface Action<T, A extends unknown[]> {
  /**
   * Returns false, and does nothing, while the last run goes on. The caller must then tell the user,
   * unless its inputs cannot change during a run, so that the request was only a repetition.
   */
  run: (...args: A) => boolean;
  busy: boolean;
  /** Of the last run that has begun. */
  args?: A;
  data?: T;
  error?: Error;
}

/** An action that has failed after the user had left its view. */
export interface LateFailure {
  action: string;
  error: Error;
}

export const LateFailureContext = createContext<(failure: LateFailure) => void>(() => {});

/** Returns a function that says whether the component is still shown. */
export function useIsShown(): () => boolean {
  const shown = useRef(true);
  useEffect(
    () => () => {
      shown.current = false;
    },
    [],
  );
  return () => shown.current;
}

/**
 * Runs something at the user's request, one at a time. An action that changes data has a name, by which
 * its failure is reported if the user has left its view.
 */
export function useAction<T, A extends unknown[]>(act: (...args: A) => Promise<T>, name?: (...args: A) => string): Action<T, A> {
  const reportLate = useContext(LateFailureContext);
  const isShown = useIsShown();
  const [state, setState] = useState<Omit<Action<T, A>, "run">>({ busy: false });
  const running = useRef(false);
  const finish = async (args: A) => {
    try {
      setState({ busy: false, args, data: await act(...args) });
    } catch (thrown) {
      const error = asError(thrown);
      setState({ busy: false, args, error });
      if (name && !isShown()) {
        reportLate({ action: name(...args), error });
      }
    } finally {
      running.current = false;
    }
  };
  const run = (...args: A) => {
    if (running.current) {
      return false;
    }
    running.current = true;
    setState((old) => ({ busy: true, args, data: old.data }));
    void finish(args);
    return true;
  };
  return { ...state, run };
}
