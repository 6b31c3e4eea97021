import { useEffect, useState } from "preact/hooks";
import { forgetLogin, loadSession, logOut, whenLoginIsLost } from "./api";
import { Loading } from "./components/states";
import { useLoad } from "./load";
import { Login, Unreachable } from "./login";
import { SessionContext } from "./permissions";
import { Shell } from "./shell";
import { ThemeContext, useTheme } from "./theme";

/** How soon the console offers what a user was granted meanwhile. */
const sessionEveryMs = 30_000;

/** Names a user who has logged out in another tab. This tab may have the password, which no node can revoke. */
const logouts = new BroadcastChannel("dunlin-logout");

export function App() {
  const [theme, toggleTheme] = useTheme();
  // Each login and logout starts afresh, so nothing that one user has loaded is shown to the next.
  const [visit, setVisit] = useState({ number: 0, expired: false });
  const restart = (expired: boolean) => setVisit(({ number }) => ({ number: number + 1, expired }));
  const [logoutFailed, setLogoutFailed] = useState(false);
  const session = useLoad([visit.number], loadSession, sessionEveryMs);

  useEffect(() => {
    whenLoginIsLost(() => {
      forgetLogin();
      restart(true);
    });
  }, []);
  const user = session.data?.user;
  useEffect(() => {
    logouts.onmessage = ({ data }) => {
      if (data === user) {
        forgetLogin();
        restart(false);
      }
    };
  }, [user]);
  const enter = () => {
    setLogoutFailed(false);
    restart(false);
  };
  const leave = () => {
    logOut().catch(() => setLogoutFailed(true));
    logouts.postMessage(user);
    restart(false);
  };

  if (!session.data) {
    return session.error ? <Unreachable error={session.error} logoutFailed={logoutFailed} retry={session.reload} /> : <Loading />;
  }
  if (session.data.protected && !session.data.user) {
    return <Login expired={visit.expired} logoutFailed={logoutFailed} onLogin={enter} />;
  }
  return (
    <ThemeContext.Provider value={theme}>
      <SessionContext.Provider value={session.data}>
        <Shell onLogOut={leave} onToggleTheme={toggleTheme} />
      </SessionContext.Provider>
    </ThemeContext.Provider>
  );
}
