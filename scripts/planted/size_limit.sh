# shellcheck shell=bash
# Retention by size.

plant 'size limit: one disk is enough' \
  --test ./node/internal/sizelimit TestDecide \
  --edit node/internal/sizelimit/decide.go 's/min(2, s.members)/min(2, len(s.disks))/'

plant 'size limit: windows pay for other data in vain' \
  --test ./node/internal/sizelimit TestDecide \
  --edit node/internal/sizelimit/decide.go 's/(curable || /(curable || true || /'

plant 'size limit: a moment over the limit is enough' \
  --test ./node/internal/sizelimit TestSamplesConfirmOnlyWhatLasts \
  --edit node/internal/sizelimit/measure.go 's/slices.Min(s.used)/d.Used/'

plant 'size limit: the cutoff moves back by itself' \
  --test ./node/internal/sizelimit TestSettings \
  --edit schema/reopen.go 's/if t.SizeLimit.Pinned/if false/'

plant 'size limit: a recovery trusts an old limit' \
  --test ./node/internal/sizelimit TestSettings \
  --edit schema/retention.go '/suspendSizeLimit/d'

plant 'size limit: a measurement justifies two drops' \
  --test ./catalog TestDefineAfter \
  --edit catalog/define_after.go 's/d.Version != seen.Version/false/'

plant 'size limit: space that is freed later costs more windows' \
  --test ./internal/test/sim TestSizeLimitDropsOnlyWhatItMust \
  --edit node/internal/sizelimit/measure.go 's/deleted+transient/deleted+0*transient/'

plant 'size limit: a merge counts its rows twice' \
  --test ./storage/internal/runs TestFootprintCountsNoRowTwice \
  --edit storage/internal/runs/job.go '/j.reached = /d'

plant 'size limit: logs cost windows, in a life' \
  --test ./internal/test/sim/life TestSizeLimitIgnoresWhatDoesNotLast \
  --edit node/internal/sizelimit/measure.go 's/deleted+transient/deleted+0*transient/'

plant 'size limit: a temporary file costs windows, in a life' \
  --test ./internal/test/sim/life TestSizeLimitIgnoresWhatDoesNotLast \
  --edit node/internal/sizelimit/history.go 's/uint64(arrived)/0*uint64(arrived)/'

plant 'size limit: drops go on although they free nothing' \
  --test ./node/internal/sizelimit TestEffect \
  --edit node/internal/sizelimit/effect.go 's/if measurable && !d.Returned/if false \&\& !d.Returned/'

plant 'size limit: a restart ends the stop' \
  --test ./internal/test/sim TestSizeLimitStopsForASnapshot \
  --edit node/internal/sizelimit/effect_store.go 's/if found {/if found \&\& false {/'

plant 'size limit: windows go although the nodes stay in their reserve' \
  --test ./node/internal/sizelimit TestDecide \
  --edit node/internal/sizelimit/decide.go 's/ && needed < l.Total+droppable//'
