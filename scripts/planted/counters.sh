# shellcheck shell=bash
# Counters.

plant 'counters: an increment without a response goes to the next replica' \
  --test ./coordinator TestIncrementIsRepeatedOnlyIfNothingWasDone \
  --edit coordinator/leader.go 's/^\treturn v.DiskFull()/\treturn true/'

plant 'counters: a counted increment is reported as refused' \
  --test ./coordinator TestIncrementFailsAsATimeoutOnceItIsLed \
  --edit coordinator/counters.go 's/^\tif isTimeout(cause) {/\tif true {/'

plant 'counters: a deletion needs only its level' \
  --test ./internal/test/sim TestCounterDeletionNeedsEveryReplica \
  --edit coordinator/counters.go '/p.terms.everyReplica/d'

plant 'counters: a deletion stays below the shards' \
  --test ./internal/test/sim TestCounterDeletionsIgnoreClocks \
  --edit coordinator/counters.go 's/entries, w.ordered)/entries, false)/'

plant 'counters: a shard id outlives its rows' \
  --test ./internal/replica TestShardsEndWithTheirRows \
  --edit internal/replica/tenure.go '/r.shardIDs.forget(id)/d'

plant 'counters: a replica leads in a damaged span' \
  --test ./internal/replica TestShardsEndWithTheirRows \
  --edit internal/replica/increment.go 's/^\tif inc.inGap(key) {/\tif false {/'

plant 'counters: a shard id outlives a crash' \
  --test ./internal/replica TestShardsOutliveOnlyCleanStops \
  --edit internal/replica/shardids.go 's/meta.Set(shardIDsKey, nil)/meta.Set(shardIDsKey, stored)/'

plant 'counters: a shard id outlives the end of its log' \
  --test ./internal/replica TestShardsEndWithADamagedLog \
  --edit internal/replica/shardids.go 's/mark := \[\]byte(rand.Text())/mark := []byte("always the same")/'

plant 'counters: each increment stamps its shard' \
  --test ./internal/replica TestShardsCountOnce \
  --edit internal/replica/increment.go 's/Timestamp: began, Value/Timestamp: max(began, amount.Timestamp), Value/'
