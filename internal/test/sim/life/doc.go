// Package life simulates the life of a cluster: generated users and an operator work with real
// nodes, in virtual time, for long enough that retention, seals, merges, tombstone GC, the end of an
// undo and the scrub all happen. Its purpose is the faults that lie where two features meet.
//
// The simulation uses only what users use: the HTTP API, the admin API, CQL, the Go client, and the
// code of the backup commands. Beyond those it touches only hardware: power, links, clocks, and a disk's
// files, capacity and syncs.
//
// A seed draws the settings (settings.go) and the steps. A life has several eras:
//
//	step, step, step, … ──▶ end all faults ──▶ wait until healed ──▶ read everything ──▶ next era
//
// An era has several kinds of fault. A calm era, with one kind or none, comes before each fourth.
//
// A step is one action (actions.go) of a user, the operator or the hardware. Steps run one at a time,
// so the model knows the order of all writes. The nodes' background jobs, the faults that last, and
// the operator's chores, such as a replacement, overlap with them. So do the workers of a consumer
// group (workers.go), which are calls of client.Consume. Package sim races clients.
//
// The model (model.go) is a list of versions for each row. Every value contains a random marker,
// by which the model recognizes it in a response, in an export, and in a file. A life fails if:
//
//   - a node panics, or exits without damage that docs/troubleshooting.md names as a reason;
//   - a valid request is refused, or an invalid request is accepted;
//   - a request gets 500 without a damaged file;
//   - a request fails, or a tail stalls, although enough healthy replicas are in reach for its level
//     (availability.go). DDL and admin requests must succeed only while no fault is in force;
//   - a node whose disk hangs passes its readiness probe, lets a client wait, or does not report the hang;
//   - a read or a table of a backup shows a value that was refused, or an older value than its level allows;
//   - after a machine's pause (paused_machines.go), a write loses to an earlier one with which it shares
//     an acknowledging replica, or a paused minority shortens a lease or a TTL (contests.go);
//   - a client's retry undoes what another user has done since its first attempt (retries.go);
//   - an item of a batch of values does not do what a request of its own must (writemany.go), or a read
//     tells another expiry than the write has named (expiries.go);
//   - a user reaches a bucket without a grant on it (restricted_buckets.go);
//   - an event has survived, at any level, and a tail (lasting_tail.go) or the group never gets it;
//   - a tail repeats an event that was not written again (repeats.go), or exceeds its batch;
//   - the group commits past an event that is neither handled nor a dead letter (groups.go), or two
//     handlers have one part (ledger.go);
//   - a dead letter is stored twice, or is no copy of an event that has failed (deadletters.go);
//   - a query differs from a plain evaluation of the model, or shows what its user may not read;
//   - a later page of a query shows an event that was deleted after the first page (pages.go);
//   - a search of sealed rows (journal.go) misses an event because a synopsis is damaged or absent;
//   - a pushed line is stored twice, changed or out of order (push.go), or a selector, a listing or a
//     tail shows it to another tenant (labelled.go, listings.go, tails_query.go);
//   - a row is lost although some replica's copy was in no damaged file;
//   - a node that was stopped cleanly starts without the end of a log (logs.go);
//   - an offline table is gone before its merge has copied all rows;
//   - an event outlasts its retention rule's pass, or leaves the cluster or the archive against a rule (keepers.go);
//   - a size limit drops a window of its minimum period, or drops any for one disk, or while the
//     disks' lasting use is under the limit (size_limit.go);
//   - a wrong clock deletes anything early, is not reported, or does harm after its correction (clocks.go);
//   - a full node keeps a deleted stream, or an erased stream is still in a file;
//   - no dense batch (dense.go) is stored as a block, or a block fails its check;
//   - the cluster does not heal within the time and the work that heal.go states.
//
// violations.go sorts these findings by gravity, and recovery.go ends a fault's excuse on evidence.
// A fault excuses only the failures that it makes unavoidable, and none a gap in a tail or a group:
//
//   - A node that is down or cut off, or whose disk is full, hangs or is damaged, excuses a request
//     whose level needs that replica, and DDL and admin requests.
//   - A flipped bit in a write-ahead log excuses a refusal to start. After a crash, or if the operator
//     accepts the damage, it excuses the loss of that replica's writes in the log, but never a
//     deleted row that comes back.
//   - A step of a clock excuses failed requests on that node, until it has asked its peers for the
//     time, but no deletion before it is due by the true time.
//   - A paused machine that resumes with its clocks behind excuses a write that loses to an earlier one
//     with which it shares no acknowledging replica. It excuses a shortened TTL or lease if most
//     machines were paused, or if only paused replicas have acknowledged it.
//
// A seed fixes the steps, their times and their draws (script.go), and all secrets. It does not fix the
// goroutine schedule, so a failure that depends on a race may not repeat. The history is the evidence.
//
// A new route or command joins by getting an action. surface.txt lists the exceptions.
package life
