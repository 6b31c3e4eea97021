# shellcheck shell=bash
# Data is deleted only on purpose: retention, size limits, tombstone GC and undo.

plant 'clocks: deletion follows agreeing clocks at once' \
  --test ./internal/test/sim/life TestWrongClocks \
  --edit internal/node/fitness/confirmed.go 's/!sole && r.At.After(bound)/false \&\& r.At.After(bound)/'

plant 'clocks: half of the machines move the time' \
  --test ./internal/test/sim/life TestWrongClocks \
  --edit internal/node/fitness/vote.go 's/return 2\*count > p.members/return 3*count >= p.members/'

plant 'clocks: a restart ends a hold' \
  --test ./internal/test/sim TestANodeThatStartsAloneWithALeapIsHeld \
  --edit internal/node/fitness/boot.go 's/v.time = m.found/v.time = p.own.Time/'

plant 'stream rules: the shortest prefix decides' \
  --test ./internal/model/schema TestRulesNeverCutIntoTheirPeriods \
  --edit internal/model/schema/stream_rules.go 's/range slices.Backward(rules)/range rules/'

plant 'stream rules: one clock stamps tombstones' \
  --test ./internal/node/expiry TestTombstonesPrecedeEveryFitClock \
  --edit internal/node/expiry/delete.go 's/Members() == 1/Members() > 0/'

plant 'stream rules: an old catalog is trusted' \
  --test ./internal/test/sim TestRulesOfAnOldCatalogDeleteNothing \
  --edit internal/node/expiry/delete.go 's/e.env.Catalog.Refresh(ctx)/ctx.Err()/'

plant 'size limit: one disk is enough' \
  --test ./internal/node/sizelimit TestDecide \
  --edit internal/node/sizelimit/decide.go 's/min(2, s.members)/min(2, len(s.disks))/'

plant 'size limit: a moment over the limit is enough' \
  --test ./internal/node/sizelimit TestSamplesConfirmOnlyWhatLasts \
  --edit internal/node/sizelimit/measure.go 's/slices.Min(s.used)/d.Used/'

plant 'size limit: drops go on although they free nothing' \
  --test ./internal/node/sizelimit TestEffect \
  --edit internal/node/sizelimit/effect.go 's/if measurable && !d.Returned/if false \&\& !d.Returned/'

plant 'shortage: a passing shortage ends the undo' \
  --test ./internal/test/sim TestRemovalOnAFullDisk \
  --edit internal/node/undo/shortage.go 's/lastingAfter = time.Minute/lastingAfter = time.Second/'

plant 'tombstones are purged by the clock' \
  --sim 'nothing deleted or expired comes back|no acknowledged write is lost' \
  --edit antientropy/internal/purge/keeper.go 's/return k.horizons\[id\]/return k.env.Clock.Physical().Unix() - 15/'

plant 'fences refuse nothing' \
  --test ./internal/test/sim TestLateRepairBringsNothingBack \
  --edit internal/replica/apply.go 's/a.group.Born <= fence \&\& fence > 0 {/fence < 0 {/'

plant 'the horizon needs no comparison' \
  --test ./antientropy TestPurgeWaitsForComparisons \
  --edit antientropy/internal/purge/keeper.go 's/if over \&\& k.view == v {/if _ = over; k.view == v {/'

plant 'sweep: an ordinary row outlasts its tombstone' \
  --test ./antientropy TestSweepOfSharedPacks \
  --edit storage/batch.go 's/if w.rows.iter.OnlyInSources() {/if runs.Sealable(w.Key()) {/'

plant 'undo: the window begins by one clock' \
  --test ./internal/test/sim TestUndoWindowRestsOnNoOneClock \
  --edit internal/node/fitness/monitor.go 's/^func (m \*Monitor) Median() time.Time {$/& return m.env.Machine()/'

plant 'merge: a successor does not keep its tombstones' \
  --test ./internal/test/sim TestMergeKeepsDeletesAfterGC \
  --edit internal/model/schema/merge.go 's/case !v.IsSuccessor(id) && !replaced && /case !replaced \&\& /'

plant 'merge: a full disk takes the table that is being merged' \
  --test ./internal/test/sim TestMergeNeedsRoomAndHoldsItsTables \
  --edit internal/node/undo/merge.go 's/\.Then(l\.Hold())//'

plant 'recovery: periods stay in force' \
  --test ./internal/test/sim TestRecoverySuspendsRetention \
  --edit internal/cluster/document/change.go s/WithRetentionSuspended/WithStreamRulesSuspended/

plant 'safeguards: routes ignore ?dry_run' \
  --test ./internal/test/sim TestPeriodDeletesOnlyWhatItsPreviewShows \
  --edit internal/frontend/admin/access.go 's/r.URL.Query().Has("dry_run")/false/'

plant 'safeguards: an undrop brings back a shorter period' \
  --test ./internal/test/sim TestUndropKeepsTheLongerPeriod \
  --edit internal/model/schema/online.go 's/t.keepLongerRetention(holder)/_ = holder/'

plant 'safeguards: a removal needs no --yes with --accept-data-loss' \
  --test ./internal/test/e2e TestSafeguardsOfRemovals \
  --edit cmd/dunlin/internal/topology/change.go 's/if op.needsYes != nil {/if op.needsYes != nil \&\& !r.AcceptDataLoss {/'

plant 'guards: a datacenter is dropped without a question' \
  --test ./internal/test/e2e TestLeavingOutADatacenter \
  --edit cmd/dunlin/internal/topology/keyspace.go 's/if plan.Started || len/if !plan.Started || len/'

plant 'life: a lifted retention period keeps its cutoff' \
  --life 27 'the retention cutoff of .*, and its period asks for' \
  --edit internal/node/reopen/attempt.go 's/case len(due) > 0:/case false:/'
