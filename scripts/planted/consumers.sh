# shellcheck shell=bash
# Every event reaches each tail and group, and no position passes an unhandled event.

plant 'followers: one replica is enough' \
  --sim 'what followers are told to be complete is' \
  --edit coordinator/share.go 's/target{level: s.q.Level, /target{level: 1, /'

plant 'followers: a start forgets what was closed' \
  --test ./internal/replica TestWhatWasClosedStaysClosed \
  --edit internal/replica/replica.go 's/closeTo(r.ctx, 0, env.Clock.Ceiling())/closeTo(r.ctx, 0, 0)/'

plant 'late events get no notes' \
  --test ./internal/test/sim TestConsumersGetWritesAtOne \
  --edit internal/replica/staging.go 's/if s.needsNotes {/if false {/'

plant 'cursors do not go back' \
  --test ./internal/test/sim TestConsumersGetEventsThatReturn \
  --edit internal/consumers/cursor/history.go 's/return slices.Min(times), true/return slices.Min(times), false/'

plant 'consumers: an event that replicas get behind a watermark is never delivered' \
  --life 4 'has never got event' \
  --fault 'pause machines' \
  --edit internal/replica/staging.go 's/if s.needsNotes {/if false {/'

plant 'watermarks: a slow reader skips what the log has dropped' \
  --test ./internal/frontend/httpapi/tail TestWatermarksKeepTheirPromise \
  --edit internal/frontend/httpapi/tail/reader_shared.go 's/case b.number != d.shared.next:/case false:/'

plant 'tails: a slow reader gets deleted events from the log' \
  --test ./internal/frontend/httpapi/tail TestASlowReaderGetsNoDeletedEventFromMemory \
  --edit internal/frontend/httpapi/tail/reader_shared.go 's/if d.isStale(ctx, b) {/if false {/'

plant 'tails: a slow reader gets expired events from the log' \
  --test ./internal/frontend/httpapi/tail TestASlowReaderGetsNoExpiredEvent \
  --edit internal/frontend/httpapi/tail/reader.go 's/if recheck.Expired(l.expiry, now) {/if recheck.Expired(0, now) {/'

plant 'groups: a commit needs no token' \
  --test ./internal/consumers/group TestInvariants \
  --edit internal/consumers/group/sync.go 's/ || p.Token != c.Token//'

plant 'group worker: the cursor moves before the batch' \
  --test ./internal/test/sim/life TestGroupCommitsNoFailedBatch \
  --edit client/consume_part.go 's/if len(p.events) > 0 && /if r.advance(p.after); len(p.events) > 0 \&\& /'

plant 'cursor file: the events are not synced' \
  --test ./cmd/dunlin/internal/events/cursorfile TestEventsAndCursorAreSyncedBeforeTheRename \
  --edit cmd/dunlin/internal/events/cursorfile/keeper.go 's/if k.file != nil && printed {/if false {/'

plant 'worker command: only the last program of a pipeline counts' \
  --test ./cmd/dunlin/internal/batchsink TestAFailureAnywhereInAScriptFailsTheBatch \
  --edit cmd/dunlin/internal/batchsink/shell.go 's/ "-o", "pipefail",//'

plant 'worker: a dead letter is appended before its time is committed' \
  --test ./client TestDeadLetterIsStoredOnceAfterACrash \
  --edit client/consume_deadletter.go 's/letter, err := r.commitLetter(ctx, letter)/var err error/'
