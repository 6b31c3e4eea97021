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

plant 'size limit: a write fails while its coordinator drops windows' \
  --test ./catalog TestCatchUpWaitsForItsOwnAdoption \
  --edit catalog/learn.go 's/if version.After(c.durable.Load().at())/if true/'
