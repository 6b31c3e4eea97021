# shellcheck shell=bash
# Tombstone GC and its fences.

plant 'tombstones are purged by the clock' \
  --sim 'nothing deleted or expired comes back|no acknowledged write is lost' \
  --edit antientropy/internal/purge/keeper.go 's/return k.horizons\[id\]/return k.env.Clock.Physical().Unix() - 15/'

plant 'deletions go at once, rows stay' \
  --sim 'nothing deleted or expired comes back|replicas become equal by themselves' \
  --edit internal/model/record/purge.go 's/^\tif c.Horizon <= 0 || /\tif /' \
  --edit internal/model/record/purge.go 's/r.Deletion.Seconds <= c.Horizon/true/'

plant 'fences refuse nothing' \
  --test ./internal/test/sim TestLateRepairBringsNothingBack \
  --edit internal/replica/apply.go 's/if a.group.Born <= c.fence \&\& c.fence > 0 {/if false {/'

plant 'the horizon does not wait for fences' \
  --test ./internal/test/sim TestLateRepairBringsNothingBack \
  --edit antientropy/internal/purge/progress.go 's/fence < p.after {/fence < 0*p.after {/'

plant 'a joiner does not raise its fence' \
  --test ./internal/test/sim TestJoinerRefusesWhatIsLate \
  --edit internal/replica/tenure.go 's/if err := r.raiseFence(ctx, c.Fence, true); err != nil {/if err := r.raiseFence(ctx, 0, true); err != nil {/'

plant 'the horizon needs no comparison' \
  --test ./antientropy TestPurgeWaitsForComparisons \
  --edit antientropy/internal/purge/keeper.go 's/if over \&\& k.view == v {/if _ = over; k.view == v {/'

plant 'sweep: a purge forgets the keys beyond its limit' \
  --test ./internal/replica TestPurgeOfMoreThanABatch \
  --edit internal/replica/purge.go 's/keys = keys\[read:\]/keys = keys[max(read, len(some)):]/'

plant 'sweep: an ordinary row outlasts its tombstone' \
  --test ./antientropy TestSweepOfSharedPacks \
  --edit storage/batch.go 's/if w.rows.iter.OnlyInSources() {/if runs.Sealable(w.Key()) {/'

plant 'sweep: the first tombstone ends the walk of all' \
  --test ./antientropy TestSweepOfSharedPacks \
  --edit antientropy/sweep.go 's/if bytes.Compare(r.End, end) > 0 {/if bytes.Equal(end, nil) {/' \
  --edit antientropy/sweep.go 's/len(swept.Partitions) == 1/true/'

plant 'sweep: a purge of only sealed rows is not applied' \
  --test ./antientropy TestSweepOfSharedPacks \
  --edit storage/committer.go 's/b.keys.Empty()/b.b.Empty()/'

plant 'sweep: a row that a seal moves outlasts its tombstone' \
  --test ./storage/internal/runs TestPurgeOfARowThatOutgrowsPacks \
  --edit storage/internal/runs/batch.go 's/ && it.count(0) == 1 && it.heap\[0\].packed()//'
