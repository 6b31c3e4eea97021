// A ticket keeps the user logged in over a reload. It is the only credential that is stored:
// for this tab, in storage that no other origin reads and that the browser never sends by itself.

const storageKey = "dunlin-ticket";

export function storedTicket(): string | undefined {
  try {
    return sessionStorage.getItem(storageKey) ?? undefined;
  } catch {
    return undefined; // the browser blocks storage
  }
}

/** Without a ticket, it removes the stored one. */
export function storeTicket(ticket?: string) {
  try {
    if (ticket) {
      sessionStorage.setItem(storageKey, ticket);
    } else {
      sessionStorage.removeItem(storageKey);
    }
  } catch {
    // A reload then logs out.
  }
}
