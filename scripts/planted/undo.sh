# shellcheck shell=bash
# Undo, merges of offline tables, and erasure.

plant 'undo: a retry writes to the truncated table' \
  --test ./internal/test/sim TestUndropAfterTruncate \
  --edit coordinator/retry.go 's/t = view.Current(was)/_ = was/'

# The node's own time follows its peers too (ADR 95), so the bug takes the machine's clock.
plant 'undo: the window begins by one clock' \
  --test ./internal/test/sim TestUndoWindowRestsOnNoOneClock \
  --edit internal/node/fitness/monitor.go 's/^func (m \*Monitor) Median() time.Time {$/& return m.env.Machine()/'

plant 'undo: erasure leaves the truncated events' \
  --test ./internal/test/sim TestEraseCoversTruncatedEvents \
  --edit internal/model/schema/view.go 's/copies = append(copies, t)/_ = t/'

plant 'merge: a successor does not keep its tombstones' \
  --test ./internal/test/sim TestMergeKeepsDeletesAfterGC \
  --edit internal/model/schema/merge.go 's/case !v.IsSuccessor(id) && !replaced && /case !replaced \&\& /'

plant 'merge: tombstones go while its writes may be on their way' \
  --test ./internal/test/sim TestMergeKeepsDeletesAfterGC \
  --edit internal/model/schema/merge.go 's/ && horizon >= t.MergingUntil:/:/'

plant 'merge: deletes between two truncates do not count' \
  --test ./internal/test/sim TestMergeAcrossTwoTruncates \
  --edit internal/node/undo/copy.go 's/for _, t := range l.Between() {/for _, t := range l.Between()[:0] {/'

plant 'merge: a stream that CQL has deleted loses its tombstone' \
  --test ./internal/test/sim TestMergeOfEvents \
  --edit internal/frontend/cql/exec/write.go 's/if head.Deletion.IsZero() || !isEvents(t)/if true || !isEvents(t)/'

plant 'erasure: an overwritten event stays in its run' \
  --test ./internal/replica TestErasureReachesOverwrittenRows \
  --edit internal/replica/left.go 's/ \&\& cursor.Scattered() {/ \&\& false {/'
