# shellcheck shell=bash
# What a consumer group's row keeps of stalls and dead letters, and changes of its lease.

plant 'group row: reports are stored below their feature level' \
  --test ./internal/consumers/group TestSyncKeepsTheBytesOfRelease04 \
  --edit internal/consumers/group/sync.go 's/^\t\tif at.Reports {/\t\tif true {/'

plant 'group row: a shorter lease applies at once' \
  --test ./internal/consumers/group TestNoPartHasTwoWorkersWhileTheLeaseChanges \
  --edit internal/consumers/group/lease.go 's/w.LeaseSeconds = s.leaseSecondsOf(w)/w.LeaseSeconds = 0/'

plant 'group row: a shorter lease needs no confirmation' \
  --test ./internal/consumers/group TestNoPartHasTwoWorkersWhileTheLeaseChanges \
  --edit internal/consumers/group/lease.go 's/max(r.ValidSeconds, 0)/0/'
