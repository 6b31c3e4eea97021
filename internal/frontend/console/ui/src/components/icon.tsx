const circle = (x: number, y: number, r: number) => `M${x - r} ${y}a${r} ${r} 0 1 0 ${2 * r} 0a${r} ${r} 0 1 0 ${-2 * r} 0`;

const paths = {
  overview: "M2.5 2.5h4.5v6H2.5zM9.5 2.5h4v3.5h-4zM9.5 8.5h4v5h-4zM2.5 11h4.5v2.5H2.5z",
  streams: "M2 4c2-2 4 2 6 0s4 2 6 0M2 8c2-2 4 2 6 0s4 2 6 0M2 12c2-2 4 2 6 0s4 2 6 0",
  groups: "M2 8h12M5 8c3 0 2-4.5 5-4.5h4M5 8c3 0 2 4.5 5 4.5h4",
  consistency: circle(5.75, 8, 4.25) + circle(10.25, 8, 4.25),
  query: "m3 4.5 3.5 3.5L3 11.5M8.5 12H13",
  table: "M2.5 3h11v10h-11zM2.5 6.5h11M6.5 6.5V13",
  users: circle(6, 5.5, 2.4) + "M1.7 13.5c.4-4.2 8.2-4.2 8.6 0M10.5 3.3a2.4 2.4 0 0 1 0 4.4M12 10.3c1.3.5 2.1 1.6 2.3 3.2",
  running: "M1.5 8h3l2-5 3 10 2-5h3",
  top: "M2.5 3.5h11M2.5 8h7M2.5 12.5h3.5",
  backups: "M2 3h12v3H2zM3 6v7h10V6M6.5 8.75h3",
  retention: circle(8, 8, 6.25) + "M8 4.5V8l2.4 1.6",
  dropped: "M5.5 3 2.5 6l3 3M2.5 6H10a3.5 3.5 0 0 1 0 7H6.5",
  erasures: "M6.5 13.5 2 9l6.5-6.5L14 8l-5.5 5.5zM5 6l5.5 5.5M8.5 13.5H14",
  menu: "M2.5 4h11M2.5 8h11M2.5 12h11",
  close: "m3.5 3.5 9 9M12.5 3.5l-9 9",
  search: circle(7, 7, 4.5) + "M10.5 10.5 14 14",
  folder: "M2 3.5h4l1.5 2H14v7H2z",
  download: "M8 2.5v8M4.8 7.5 8 10.7l3.2-3.2M3 13.5h10",
  columns: "M2.5 3h11v10h-11zM6.2 3v10M9.8 3v10",
  around: "M2.5 8h11M5.5 4.8 8 2.3l2.5 2.5M5.5 11.2 8 13.7l2.5-2.5",
  chevron: "m6 4 4 4-4 4",
  check: "m3.5 8.5 3 3 6-7",
  good: circle(8, 8, 6.25) + "M5.3 8.2l1.9 1.9 3.5-4",
  warning: "M8 2.2 14.5 13.5h-13zM8 6.5v3M8 11.5v.01",
  critical: circle(8, 8, 6.25) + "M8 4.8v3.8M8 11v.01",
  info: circle(8, 8, 6.25) + "M8 7.5v3.7M8 5v.01",
  copy: "M5.5 5.5h8v8h-8zM10.5 5.5v-3h-8v8h3",
  play: "M4.5 3v10l8-5z",
  pause: "M5.5 3.5v9M10.5 3.5v9",
  plus: "M8 3v10M3 8h10",
  refresh: "M13 8a5 5 0 1 1-1.6-3.7L13 5.8M13 2.5v3.3H9.7",
  sun: circle(8, 8, 2.75) + "M8 1.5v1M8 13.5v1M1.5 8h1M13.5 8h1M3.4 3.4l.7.7M11.9 11.9l.7.7M3.4 12.6l.7-.7M11.9 4.1l.7-.7",
  moon: "M13.5 9.5A5.8 5.8 0 1 1 6.5 2.5a5 5 0 0 0 7 7z",
  user: circle(8, 5.25, 2.75) + "M2.8 14c.5-4.7 9.9-4.7 10.4 0",
  logout: "M6.5 2.5H3v11h3.5M7 8h7M11.5 5.5 14 8l-2.5 2.5",
  locked: "M3.5 7h9v6.5h-9zM5.5 7V5a2.5 2.5 0 0 1 5 0v2",
  unlocked: "M3.5 7h9v6.5h-9zM5.5 7V4.5a2.5 2.5 0 0 1 4.9-.7",
};

export type IconName = keyof typeof paths;

export function Icon({ name }: { name: IconName }) {
  return (
    <svg class={`icon icon-${name}`} viewBox="0 0 16 16" aria-hidden="true">
      <path d={paths[name]} />
    </svg>
  );
}
