// Package catalog is the cluster's metadata store: one versioned document, replicated by Paxos,
// with the members, the ring, the schema and the users.
//
// Document v+1 is decided by single-decree Paxos among the voters of document v:
// there is no leader, no log and no election, and a majority of voters is needed to
// change the document, never to serve by it. Any member may propose; proposers
// that meet back off at random.
//
// Each part owns its state and its locks, and uses only parts above it:
//
//	localCopy   the adopted and the stored document (local.go)
//	Identities  what members have shown of their disks (identities.go)
//	Admission   which peers are members (admission.go)
//	acceptor    this node's votes (acceptor.go)
//	Learner     fetching, verifying and announcing decided documents (learn.go)
//	Proposer    having changes decided (propose.go)
//	Joiner      a new node's side of a join; bootstrapping (join.go)
//	joinServer  a member's side of a join (join_server.go)
//	Recovery    a new generation after the loss of a majority (recover.go)
//	Catalog     reads, edits, control calls (handle.go) and background work
//
// Invariants:
//
//   - A node adopts only decided documents, in rising order of (generation,
//     version), and in this order: durable, OnAdopt, visible in View.
//   - A document is a root and parts (package document), which are sent and stored once. A
//     part that a document needs is durable here before this node votes for the document, or
//     serves by it; those that are new come with what is voted on, others are asked for.
//   - Changes that wait at a node are decided together, and each caller hears how its own went.
//   - A schema change that fails, or finds nothing to do, has seen all that was decided before.
//   - The feature level rises only to one that each member has reported of itself, and never falls.
//   - Below schema.OldestFeatureLevel this node proposes only the rise, and joins no cluster. It votes
//     on and stores what older members propose.
//   - What an acceptor answers is durable before it is answered. An acceptor that
//     has the document asked about, or a later one, answers with it.
//   - The voters of v decide v+1 alone, also when v+1 adds voters: a joiner that
//     dies while it is being added decides nothing.
//   - Generations alone come without the voters: a recovery follows the newest document
//     of all survivors, and the survivor with the smallest id adopts it first, one for
//     each generation. Whom it gives up never adopts it.
//   - Where a member is the transport finds out; the recorded address is where to look
//     for one that has not said so, and belongs to the member that answers there.
//   - A node that was joining when it stopped is no member until one confirms it.
//   - Who shows an older store identity, boot number or clock ceiling than it once
//     showed is refused: a node started from an older copy of its directory may
//     have forgotten what it promised and acknowledged. The node applies stricter rules
//     first (internal/cluster/copyguard).
//
// All methods are safe for concurrent use. Nothing does I/O or waits while
// it holds a mutex: long sections are guarded by channels of one slot. Catalog.Run owns the
// background work; goroutines started by any other method have ended when it returns.
package catalog
