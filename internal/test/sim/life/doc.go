// Package life simulates the life of a cluster: generated users and an operator work with real
// nodes, in virtual time, for long enough that retention, seals, merges, tombstone GC, the end of an
// undo and the scrub all happen. Its purpose is the faults that lie where two features meet.
//
// The simulation uses only what users use: the HTTP API, the admin API, CQL, and the code of the
// backup commands. Beyond those it touches only hardware: power, links, and the files on a disk.
//
// A seed draws the settings (settings.go) and the steps. A life has several eras:
//
//	step, step, step, … ──▶ end all faults ──▶ wait until healed ──▶ read everything ──▶ next era
//
// A step is one action (actions.go) of a user, the operator or the hardware. Steps run one at a time,
// so the model knows the order of all writes. The nodes' background jobs, the faults that last, and
// the operator's chores, such as a replacement, overlap with them. Package sim races clients.
//
// The model (model.go) is a list of versions for each row. Every value contains a random marker,
// by which the model recognizes it in a response, in an export, and in a file. A life fails if:
//
//   - a node panics, or exits without damage that docs/troubleshooting.md names as a reason;
//   - a valid request is refused, or an invalid request is accepted;
//   - a request gets 500 without a damaged file, or fails at all while the cluster is healthy;
//   - a read shows a value that was refused, or an older value than its level allows;
//   - a query differs from a plain evaluation of the model, or shows what its user may not read;
//   - a row is lost although some replica's copy was in no damaged file;
//   - a full node keeps a deleted stream, or an erased stream is still in a file;
//   - the cluster does not heal within the time and the work that heal.go states.
//
// A seed fixes the draws, but not the goroutine schedule, and later draws depend on earlier
// responses. So a failure may not repeat, and the history is the evidence.
//
// A new route or command joins by getting an action. surface.txt lists the exceptions.
package life
