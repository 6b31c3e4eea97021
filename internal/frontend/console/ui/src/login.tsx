import type { ComponentChildren } from "preact";
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { ApiError, logIn } from "./api";
import { Field, Form } from "./components/controls";
import { ErrorNotice, Notice } from "./components/states";
import { useAction } from "./load";

function Entrance({ title, logoutFailed, children }: { title: string; logoutFailed: boolean; children: ComponentChildren }) {
  return (
    <main class="entrance">
      <div class="card">
        <img src="console/icon.svg" alt="" width={44} height={44} />
        <h1>{title}</h1>
        {logoutFailed && <Notice tone="warning">The open tabs are logged out, but the node has not confirmed it. A closed tab that is restored within an hour may still be logged in.</Notice>}
        {children}
      </div>
    </main>
  );
}

export function Login({ expired, logoutFailed, onLogin }: { expired: boolean; logoutFailed: boolean; onLogin: () => void }) {
  const [user, setUser] = useState("");
  const [password, setPassword] = useState("");
  const first = useRef<HTMLInputElement>(null);
  useLayoutEffect(() => first.current?.focus(), []);
  const login = useAction(() => logIn(user.trim(), password).then(onLogin));
  return (
    <Entrance title="Log in to Dunlin" logoutFailed={logoutFailed}>
      <Form class="stack" onSubmit={login.run}>
        {expired && !login.error && <Notice tone="warning">Your login is no longer valid, or the cluster now requires one.</Notice>}
        <Field label="User">
          <input ref={first} required readOnly={login.busy} autocomplete="username" autocapitalize="none" value={user} onInput={(e) => setUser(e.currentTarget.value)} />
        </Field>
        <Field label="Password">
          <input required readOnly={login.busy} type="password" autocomplete="current-password" value={password} onInput={(e) => setPassword(e.currentTarget.value)} />
        </Field>
        <ErrorNotice error={login.error} />
        <button class="primary" aria-busy={login.busy}>
          Log in
        </button>
      </Form>
      <p class="hint">
        The console never stores your password. <code>dunlin user add</code> creates users.
      </p>
    </Entrance>
  );
}

/** Shown in place of the login form, so that no password is sent where it would be refused. */
export function Unreachable({ error, logoutFailed, retry }: { error: Error; logoutFailed: boolean; retry: () => void }) {
  const needsTls = error instanceof ApiError && error.status === 403 && location.protocol === "http:";
  return (
    <Entrance title="The console cannot start" logoutFailed={logoutFailed}>
      <ErrorNotice error={error} retry={retry} />
      {needsTls && (
        <a class="button primary" href={location.href.replace(/^http:/, "https:")}>
          Continue with HTTPS
        </a>
      )}
    </Entrance>
  );
}
