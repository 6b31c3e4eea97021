# shellcheck shell=bash
# Atomic mutations and logged batches.

plant 'batches: a mutation is cut like other rows' \
  --test ./internal/test/sim TestMutationsAreSeenWhole \
  --edit coordinator/delivery.go 's/cut = d.cutWhole/cut = d.cut/'

plant "batches: a mutation's deletions go by themselves" \
  --test ./internal/test/sim TestMutationsAreSeenWhole \
  --edit coordinator/whole.go 's/r.home = r.home.withData()/_ = r/'

plant 'batches: the log is not synced' \
  --test ./internal/test/sim TestHoldersFinishABatch \
  --edit hinted/batchlog/store.go 's/Write(pairs, true)/Write(pairs, false)/'

plant 'batches: written before they are held' \
  --test ./internal/test/sim TestBatchWhoseLogFails \
  --edit coordinator/logged.go 's/case <-ctx.Done():/default:\n\t\t\treturn nil\n\t\t&/'

plant 'batches: what holders append keeps its first place' \
  --test ./internal/test/sim TestBatchWhoseLogFails \
  --edit coordinator/logged.go 's/err := w.placeAnew(ctx); err/err := ctx.Err(); err/'

plant 'batches: fences pass what is held' \
  --test ./internal/test/sim TestFencesWaitForABatch \
  --edit hinted/batchlog/log.go 's/limit = min(limit, n.born-1)/_ = n/'

plant 'batches: forgotten though a part has failed' \
  --test ./internal/test/sim TestHolderLeaves \
  --edit coordinator/logged.go 's/if w.result.Err() == nil {/if true {/'

plant 'batches: a holder leaves with them' \
  --test ./internal/test/sim TestHolderLeaves \
  --edit internal/node/custody/outstanding.go 's/hints = int64(h.env.Batches.Held())/hints = 0/'

plant "batches: events have their driver's timestamp" \
  --test ./internal/test/sim TestFollowedWhileCQLWrites \
  --edit internal/frontend/cql/exec/stamp.go 's/return now, nil/return min(now, r.Timestamp), nil/'

plant "batches: events have their driver's timestamp as their place" \
  --test ./internal/test/sim TestFollowedWhileCQLWrites \
  --edit internal/frontend/cql/exec/write.go 's/int64(w.write.Place())/min(&, w.call.request.Timestamp)/'
