# shellcheck shell=bash
# Retention rules.

plant 'stream rules: the shortest prefix decides' \
  --test ./internal/model/schema TestRulesNeverCutIntoTheirPeriods \
  --edit internal/model/schema/stream_rules.go 's/range slices.Backward(rules)/range rules/'

plant 'stream rules: a longer period keeps the cutoff' \
  --test ./internal/model/schema TestRulesNeverCutIntoTheirPeriods \
  --edit internal/model/schema/stream_rules.go 's/t.StreamRules\[at\] = rule/rule.Cutoff = t.StreamRules[at].Cutoff * int64(min(days, 1)); &/'

plant 'stream rules: an undrop loses the rules' \
  --test ./internal/model/schema TestRulesNeverCutIntoTheirPeriods \
  --edit internal/model/schema/online.go '/t.StreamRules = holder.StreamRules/d'

plant 'stream rules: an undrop keeps the cutoffs' \
  --test ./internal/model/schema TestRulesNeverCutIntoTheirPeriods \
  --edit internal/model/schema/online.go 's/StreamRules.suspended()/StreamRules/'

plant 'stream rules: a recovery trusts old rules' \
  --test ./internal/cluster/document TestRecoverySuspendsRules \
  --edit internal/cluster/document/change.go '/WithRetentionSuspended/d'

plant 'stream rules: one clock stamps tombstones' \
  --test ./internal/node/expiry TestTombstonesPrecedeEveryFitClock \
  --edit internal/node/expiry/delete.go 's/Members() == 1/Members() > 0/'

plant 'stream rules: an old catalog is trusted' \
  --test ./internal/test/sim TestRulesOfAnOldCatalogDeleteNothing \
  --edit internal/node/expiry/delete.go 's/e.env.Catalog.Refresh(ctx)/ctx.Err()/'

plant 'stream rules: the event at the cutoff goes' \
  --test ./internal/test/sim TestRulesFollowTheLongestPrefix \
  --edit internal/node/expiry/delete.go 's/time.Unix(cutoff, 0)/time.Unix(cutoff, 1e6)/'

plant 'stream rules: no replica stands in' \
  --test ./internal/test/sim TestRulesSpareABackfill \
  --edit internal/node/expiry/expirer.go 's/case rank > 0:/case false:/'
