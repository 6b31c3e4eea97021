# shellcheck shell=bash
# Consumer groups and cursors.

plant 'groups: a commit needs no token' \
  --test ./internal/consumers/group TestInvariants \
  --edit internal/consumers/group/sync.go 's/ || p.Token != c.Token//'

plant 'groups: a late request commits' \
  --test ./internal/consumers/group TestInvariants \
  --edit internal/consumers/group/sync.go 's/r.Seq < last {/r.Seq < last-1000 {/'

plant 'groups: a seek keeps the token' \
  --test ./internal/consumers/group TestStories \
  --edit internal/consumers/group/state.go '/p.regrant(at.Token)/d'

plant 'groups: an undone restore brings old tokens back' \
  --test ./internal/consumers/group TestStories \
  --edit internal/consumers/group/sync.go '/s.fenceRollback(r, at.Token)/d'

plant 'groups: a restore keeps the grants' \
  --test ./internal/consumers/group TestStories \
  --edit internal/consumers/group/state.go 's/s.Table != table || //'

plant 'group worker: the cursor moves before the batch' \
  --test ./internal/test/sim/life TestGroupCommitsNoFailedBatch \
  --edit client/consume_part.go 's/if len(p.events) > 0 && /if r.advance(p.after); len(p.events) > 0 \&\& /'

plant 'group worker: a handover does not wait for the watermark' \
  --test ./client TestConsumeStopsAtAWatermarkOfOldNodes \
  --edit client/consume_batch.go '/r.midway = true/d'

plant 'group worker: the lease never ends' \
  --test ./internal/test/sim/life TestGroupWorkerStopsWithItsLease \
  --edit client/consume_part.go 's/r.abort(errLeaseEnded)//'

plant 'groups: a worker uses its lease to the end' \
  --test ./internal/consumers/group TestNoPartHasTwoWorkersUnderClockSkew \
  --edit internal/consumers/group/sync.go 's/(s.lease() - leaseMargin)/s.lease()/'

plant 'cursor file: the events are not synced' \
  --test ./cmd/dunlin/internal/cursorfile TestEventsAndCursorAreSyncedBeforeTheRename \
  --edit cmd/dunlin/internal/cursorfile/keeper.go 's/if k.file != nil && printed {/if false {/'

plant 'cursor file: the new cursor is not synced' \
  --test ./cmd/dunlin/internal/cursorfile TestEventsAndCursorAreSyncedBeforeTheRename \
  --edit cmd/dunlin/internal/cursorfile/file.go 's/ sync(next),//'

plant 'cursor file: the rename is not synced' \
  --test ./cmd/dunlin/internal/cursorfile TestEventsAndCursorAreSyncedBeforeTheRename \
  --edit cmd/dunlin/internal/cursorfile/file.go 's/sync(folder), //'
