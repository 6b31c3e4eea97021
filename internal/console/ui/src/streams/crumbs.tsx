import { Fragment } from "preact";
import { href } from "../router";

/** A stream's or a folder's name, in which each folder is a link. */
export function Crumbs({ name }: { name: string }) {
  const parts = name.split(/(?<=\/)/);
  return (
    <span class="name" title={name}>
      {parts.map((part, i) => (
        <Fragment key={i}>{i < parts.length - 1 ? <a href={href("streams", { prefix: parts.slice(0, i + 1).join("") })}>{part}</a> : part}</Fragment>
      ))}
    </span>
  );
}
