// Package antientropy is Merkle-tree repair between replicas. The same protocol repairs a replica
// after an outage, streams ranges to a new replica, and refills data lost to corruption.
//
// What is compared is a tree. A leaf is rows of one table and range, and in windowed tables
// of one window; or partition heads. Its content is hashed in canonical form (record.Canon),
// once: the replica tells when it was written since. A root is the hash of a range's
// leaves in one placement. One message compares the roots of all ranges that two nodes share.
// A range that differs gets a session:
//
//	leaves    which of them differ; one side may have nothing of some
//	compare   the next keys of a leaf that differs: equal runs of keys are passed over by
//	          their sums; of the others the total tells which key differs, or they are listed
//	rows      keys that differ, or all there is of many leaves, page after page
//	pull      the peer is asked to take from here what it lacks
//
// So a node that has nothing is filled by the same messages, and as fast as pages come. Where it
// has only what clients have written meanwhile, it pulls all and compares by itself. Before
// that, it copies its sources' sealed packs: see headStart.
//
// A range that is being written has no root. It is verified by the sums of what both sides have
// applied (package tally), which costs no read. If these differ, a session walks only the keys that
// have arrived since the range was last verified. Package internal/verify chooses among these ways.
// While a replica is still falling behind or receiving hints, sessions wait (postpone.go).
//
// A leaf of a window is hashed from the sums that sealed runs store (summed.go). A session that reads
// such a leaf replaces that hash by the hash of its rows (recount.go).
//
// Invariants:
//   - Nobody pushes rows. A session pulls what this node lacks and asks the peer to
//     pull what it lacks. Both apply what they pulled as any write, and wait for the sync.
//   - A page was born before it was asked for, so that it needs no exemption from fences.
//   - What a session brings of one partition, of its head and all windows, is one commit, up to
//     Config.WholeBytes, unless the fence or a full disk would refuse that (ADR 44 lists all
//     exceptions). A range that nobody reads here yet is stored page by page.
//   - Rows travel without what a deletion hides, as they count at the larger horizon of
//     the two sides.
//   - A session ends well when, of every leaf of the range, the hashes were equal, or every
//     key that differed was pulled and synced on both sides. It may skip what arrived before
//     the other side's baseline, which that side has. No moment is common to both
//     sides, and none is needed: whatever is read is read after the session began, and
//     content only grows (a merge never takes back), so each side is seen to hold at least
//     what it held when the session began. So the answering side remembers nothing but
//     rows that wait for the rest of their partition. If it loses those, the session fails.
//   - The two sides need not serve by one catalog version, but have to know the same last
//     change of the range's replicas: a schema change disturbs nobody.
//   - A range that is new here comes from the replicas that it is taken over from, as long as
//     one of them answers, and from one at a time: its rows come once.
//   - No row that was pulled is applied after its session has ended. A range has one session at
//     a time here, and one with each peer.
//   - A leaf of which something cannot be read, or is missing on either side, is left
//     out, and the session verifies nothing; the other leaves are made equal all the same.
//   - A replica that may have forgotten a Paxos vote in a range shows nothing of it to the node that
//     takes its place. That node pulls from the others meanwhile.
//   - A damaged block is dropped only if it still cannot be read here, and another replica has just
//     read all rows that it puts in doubt, or all replicas are damaged among them, or an operator
//     has accepted the loss: no disk and no node deletes anything alone. Those rows are compared with
//     a replica that has them whole: what that one has purged, and no other one has, goes here too.
//     Every other replica then fills them, since any of them may have a row that no other one has;
//     but nobody waits for those that are dead or were given up.
//   - Every piece of work, here and for peers, is paid for in one place (throttle). But an answer
//     waits at most a quarter of Config.CallTimeout for that, and owes nothing beyond.
//
// AntiEntropy runs the sessions, and serves those of peers. It uses these parts:
//
//	schedule      decides what to do next with which peer, and does no I/O
//	hasher        hashes the leaves that have settled, and drops their garbage
//	leafReader    reads leaves, for the hasher, for sessions and for peers
//	summaryCache  holds the roots of each range
//	links         hold what the sums have shown of each range and peer
//	Incoming      follows the ranges that a topology change brings here
//
// A range that stays unverified is logged with its obstacle (overdue.go).
//
// Run owns every goroutine; Handle answers peers on its callers'.
package antientropy
