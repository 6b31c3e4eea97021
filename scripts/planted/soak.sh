# shellcheck shell=bash
# dunlin bench soak: a loss that is hidden, and a loss that is invented.

plant 'soak: a resumed run rewrites acknowledged batches' \
  --test ./internal/bench/soak TestAKillHidesNoLoss \
  --edit internal/bench/soak/events.go 's/max(l.Next\[writer\], n\/p.Batch)/max(l.Next[writer], -n)/'

plant 'soak: a key is overwritten unchecked' \
  --test ./internal/bench/soak TestOneWrongResponseIsALoss \
  --edit internal/bench/soak/keys.go 's/r.judgeKey(checkLiveKeys, k, got)/_ = got/'

plant 'soak: the end of a stream may be missing' \
  --test ./internal/bench/soak TestPositionsAreASet \
  --edit internal/bench/soak/positions.go 's/span{p.End, wanted.To}/span{}/'

plant 'soak: an unfinished check passes' \
  --test ./internal/bench/soak TestAnUnfinishedCheckIsNoPassAndNoLoss \
  --edit internal/bench/soak/report.go 's/, failure == nil)/, true)/'

plant 'soak: a check of no events passes' \
  --test ./internal/bench/soak TestExpiredEventsAreNoLoss \
  --edit internal/bench/soak/verify.go 's/.Checked == 0 {/.Checked < 0 {/'

plant 'soak: weak levels excuse a stored loss' \
  --test ./internal/bench/soak TestPromisesOfLevels \
  --edit internal/bench/soak/promises.go 's/return !ofStoredData &&/return ofStoredData ||/'

plant 'soak: a size limit needs no flag' \
  --test ./internal/test/e2e TestSoakCommand \
  --edit internal/bench/soak/cluster.go 's/if r.cfg.IgnoreSizeLimit {/if true {/'

plant 'soak: writes in doubt hide a count that is too high' \
  --test ./internal/bench/soak TestCountsOfAnInterruptedRunAreExact \
  --edit internal/bench/soak/counts.go 's/complete.length() > 0/false/'
