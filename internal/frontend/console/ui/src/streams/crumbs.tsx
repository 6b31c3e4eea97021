import { Fragment } from "preact";
import { href } from "../router";
import { folderOf, folders } from "./folders";
import { parseLabelSet, ranked, streamText } from "./labels";

/** A stream's or a folder's name, in which each folder is a link. A pushed stream goes by the value of its first label. */
export function Crumbs({ name }: { name: string }) {
  const set = parseLabelSet(name);
  return (
    <span class="name" title={streamText(name)}>
      {folders(name).map(({ prefix, text }) => (
        <Fragment key={prefix}>{prefix === name ? text : <a href={href("streams", { prefix })}>{text}</a>}</Fragment>
      ))}
      {set ? ranked(set.labels)[0]!.value : name.slice(folderOf(name).length)}
    </span>
  );
}
