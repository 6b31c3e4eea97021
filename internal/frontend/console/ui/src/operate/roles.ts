// What a user may do through its roles.

import type { Grant } from "../types";

export interface Holder {
  name: string;
  grants: Grant[] | null;
  roles?: string[];
}

export interface Held extends Grant {
  /** The role that has the grant, unless the user has it itself. */
  through?: string;
}

/** A user's own grants, and then those of its roles and of their roles. Each comes once. */
export function heldGrants(user: Holder, all: Map<string, Holder>): Held[] {
  const held = new Map<string, Held>();
  const holders = new Set([user]);
  // The loop also visits what it adds to the set.
  for (const holder of holders) {
    for (const grant of holder.grants ?? []) {
      const key = `${grant.right} ${grant.on}`;
      held.set(key, held.get(key) ?? { ...grant, through: holder === user ? undefined : holder.name });
    }
    for (const role of (holder.roles ?? []).flatMap((name) => all.get(name) ?? [])) {
      holders.add(role);
    }
  }
  return [...held.values()];
}
