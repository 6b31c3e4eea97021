# shellcheck shell=bash
# Retention rules.

plant 'stream rules: the shortest prefix decides' \
  --test ./schema TestRulesNeverCutIntoTheirPeriods \
  --edit schema/stream_rules.go 's/range slices.Backward(rules)/range rules/'

plant 'stream rules: a longer period keeps the cutoff' \
  --test ./schema TestRulesNeverCutIntoTheirPeriods \
  --edit schema/stream_rules.go 's/t.StreamRules\[at\] = rule/rule.Cutoff = t.StreamRules[at].Cutoff * int64(min(days, 1)); &/'

plant 'stream rules: an undrop loses the rules' \
  --test ./schema TestRulesNeverCutIntoTheirPeriods \
  --edit schema/online.go '/t.StreamRules = holder.StreamRules/d'

plant 'stream rules: an undrop keeps the cutoffs' \
  --test ./schema TestRulesNeverCutIntoTheirPeriods \
  --edit schema/online.go 's/StreamRules.suspended()/StreamRules/'

plant 'stream rules: a recovery trusts old rules' \
  --test ./catalog/document TestRecoverySuspendsRules \
  --edit catalog/document/change.go '/WithRetentionSuspended/d'

plant 'stream rules: one clock stamps tombstones' \
  --test ./node/internal/expiry TestTombstonesPrecedeEveryFitClock \
  --edit node/internal/expiry/delete.go 's/Members() == 1/Members() > 0/'

plant 'stream rules: an old catalog is trusted' \
  --test ./internal/test/sim TestRulesOfAnOldCatalogDeleteNothing \
  --edit node/internal/expiry/delete.go 's/e.env.Catalog.Refresh(ctx)/ctx.Err()/'

plant 'stream rules: the event at the cutoff goes' \
  --test ./internal/test/sim TestRulesFollowTheLongestPrefix \
  --edit node/internal/expiry/delete.go 's/time.Unix(cutoff, 0)/time.Unix(cutoff, 1e6)/'

plant 'stream rules: no replica stands in' \
  --test ./internal/test/sim TestRulesSpareABackfill \
  --edit node/internal/expiry/expirer.go 's/case rank > 0:/case false:/'
