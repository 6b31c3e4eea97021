# shellcheck shell=bash
# dunlin bench soak: a loss that is hidden, and a loss that is invented.

plant 'soak: a resumed run rewrites acknowledged batches' \
  --test ./internal/measure/soak TestAKillHidesNoLoss \
  --edit internal/measure/soak/events.go 's/max(l.Next\[writer\], n\/p.Batch)/max(l.Next[writer], -n)/'

plant 'soak: a key is overwritten unchecked' \
  --test ./internal/measure/soak TestOneWrongResponseIsALoss \
  --edit internal/measure/soak/keys.go 's/r.judgeKey(checkLiveKeys, k, got)/_ = got/'

plant 'soak: the end of a stream may be missing' \
  --test ./internal/measure/soak TestPositionsAreASet \
  --edit internal/measure/soak/positions.go 's/span{p.End, wanted.To}/span{}/'

plant 'soak: an unfinished check passes' \
  --test ./internal/measure/soak TestAnUnfinishedCheckIsNoPassAndNoLoss \
  --edit internal/measure/soak/report.go 's/, failure == nil)/, true)/'

plant 'soak: a check of no events passes' \
  --test ./internal/measure/soak TestExpiredEventsAreNoLoss \
  --edit internal/measure/soak/verify.go 's/.Checked == 0 {/.Checked < 0 {/'

plant 'soak: weak levels excuse a stored loss' \
  --test ./internal/measure/soak TestPromisesOfLevels \
  --edit internal/measure/soak/promises.go 's/return !ofStoredData &&/return ofStoredData ||/'

plant 'soak: a size limit needs no flag' \
  --test ./internal/test/e2e TestSoakCommand \
  --edit internal/measure/soak/cluster.go 's/if r.cfg.IgnoreSizeLimit {/if true {/'

plant 'soak: writes in doubt hide a count that is too high' \
  --test ./internal/measure/soak TestCountsOfAnInterruptedRunAreExact \
  --edit internal/measure/soak/counts.go 's/complete.length() > 0/false/'
