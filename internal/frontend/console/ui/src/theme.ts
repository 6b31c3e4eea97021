import { createContext } from "preact";
import { useLayoutEffect, useState } from "preact/hooks";

export type Theme = "light" | "dark";

/** Charts draw on a canvas, which has to be redrawn when the theme changes. */
export const ThemeContext = createContext<Theme>("light");

const storageKey = "dunlin-theme";
const systemDark = matchMedia("(prefers-color-scheme: dark)");
const system = (): Theme => (systemDark.matches ? "dark" : "light");

function stored(): Theme | undefined {
  try {
    const theme = localStorage.getItem(storageKey);
    return theme === "light" || theme === "dark" ? theme : undefined;
  } catch {
    return undefined; // the browser blocks storage
  }
}

function store(theme: Theme) {
  try {
    if (theme === system()) {
      localStorage.removeItem(storageKey);
    } else {
      localStorage.setItem(storageKey, theme);
    }
  } catch {
    // The choice then lasts until the page is closed.
  }
}

/** The theme follows the system's, unless the user has chosen the other one. */
export function useTheme(): [Theme, () => void] {
  const [theme, setTheme] = useState(() => stored() ?? system());
  useLayoutEffect(() => {
    document.documentElement.style.colorScheme = theme;
    const follow = () => setTheme(stored() ?? system());
    systemDark.addEventListener("change", follow);
    return () => systemDark.removeEventListener("change", follow);
  }, [theme]);
  const toggle = () => {
    const other = theme === "dark" ? "light" : "dark";
    store(other);
    setTheme(other);
  };
  return [theme, toggle];
}
