// Package copyguard keeps copies of a data directory out of a cluster. A copy has the member's
// key, so the transport cannot tell it from the member. Three things can (ADR 46):
//
//   - Duplicate: another process with the same key responds now.
//   - History: a node numbers its progress in steps, each signed with its key and with the random
//     id of the start that took it. Peers keep the latest step that they have seen. A directory
//     whose history lacks that step is older than the member, or has forked from it.
//   - Fence: no member's write fence is ever below the GC horizon (ADR 27). A directory whose
//     fence is below it has rows whose tombstones may be gone.
//
// The rules are applied twice. A node that starts asks all members before it connects to any
// (Guard.Admit), and exits if it is a copy. Every member also checks every hello (Guard.Check),
// which holds back a copy that started while nobody could be reached.
//
// Invariants:
//
//   - Until it is admitted a node shows no start id and no address, so no peer of any release
//     takes it for the member. It responds to nothing but inquiries.
//   - A start that is refused changes neither its history nor its boot number.
//   - A step is on disk before it is shown, and is taken only when some peer has accepted the
//     history so far. A crash cannot make a node look old, nor can running alone make it look new.
//   - Silence is no proof: a node that reaches nobody starts.
//   - One peer's word ends a node only with the node's own signature, or if no other peer
//     contradicts it. Only a signature, or two peers, refuse a directory permanently.
package copyguard
