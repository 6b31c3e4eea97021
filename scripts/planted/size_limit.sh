# shellcheck shell=bash
# Retention by size.

plant 'size limit: one disk is enough' \
  --test ./internal/node/sizelimit TestDecide \
  --edit internal/node/sizelimit/decide.go 's/min(2, s.members)/min(2, len(s.disks))/'

plant 'size limit: windows pay for other data in vain' \
  --test ./internal/node/sizelimit TestDecide \
  --edit internal/node/sizelimit/decide.go 's/(curable || /(curable || true || /'

plant 'size limit: a moment over the limit is enough' \
  --test ./internal/node/sizelimit TestSamplesConfirmOnlyWhatLasts \
  --edit internal/node/sizelimit/measure.go 's/slices.Min(s.used)/d.Used/'

plant 'size limit: the cutoff moves back by itself' \
  --test ./internal/node/sizelimit TestSettings \
  --edit internal/model/schema/reopen.go 's/if t.SizeLimit.Pinned/if false/'

plant 'size limit: a recovery trusts an old limit' \
  --test ./internal/node/sizelimit TestSettings \
  --edit internal/model/schema/retention.go '/suspendSizeLimit/d'

plant 'size limit: a measurement justifies two drops' \
  --test ./internal/cluster/catalog TestDefineAfter \
  --edit internal/cluster/catalog/define_after.go 's/d.Version != seen.Version/false/'

plant 'size limit: space that is freed later costs more windows' \
  --test ./internal/test/sim TestSizeLimitDropsOnlyWhatItMust \
  --edit internal/node/sizelimit/measure.go 's/deleted+transient/deleted+0*transient/'

plant 'size limit: a merge counts its rows twice' \
  --test ./storage/internal/runs TestFootprintCountsNoRowTwice \
  --edit storage/internal/runs/job.go '/j.reached = /d'

plant 'size limit: logs cost windows, in a life' \
  --test ./internal/test/sim/life TestSizeLimitIgnoresWhatDoesNotLast \
  --edit internal/node/sizelimit/measure.go 's/deleted+transient/deleted+0*transient/'

plant 'size limit: a temporary file costs windows, in a life' \
  --test ./internal/test/sim/life TestSizeLimitIgnoresWhatDoesNotLast \
  --edit internal/node/sizelimit/history.go 's/uint64(arrived)/0*uint64(arrived)/'

plant 'size limit: drops go on although they free nothing' \
  --test ./internal/node/sizelimit TestEffect \
  --edit internal/node/sizelimit/effect.go 's/if measurable && !d.Returned/if false \&\& !d.Returned/'

plant 'size limit: a restart ends the stop' \
  --test ./internal/test/sim TestSizeLimitStopsForASnapshot \
  --edit internal/node/sizelimit/effect_store.go 's/if found {/if found \&\& false {/'

plant 'size limit: windows go although the nodes stay in their reserve' \
  --test ./internal/node/sizelimit TestDecide \
  --edit internal/node/sizelimit/decide.go 's/ && needed < l.Total+droppable//'
