# shellcheck shell=bash
# What a node says and does while its own disk hangs, or is slow.

plant 'diskwatch: a figure waits for the disk' \
  --test ./internal/test/sim TestDiagnosticsOfADiskThatHangs \
  --edit internal/diagnose/diskwatch/figure.go 's/if age >= patienceMax || .* {/if age >= time.Hour {/'

plant 'diskwatch: the scrape asks the stores directly' \
  --test ./internal/test/sim TestDiagnosticsOfADiskThatHangs \
  --edit node/disk.go 's/return n.diskWatch.Registerer(n.env.Registry, n.panics)/return n.env.Registry/'

plant 'diskwatch: reads are not tracked' \
  --test ./internal/test/sim TestDiagnosticsOfADiskWhoseReadsHang \
  --edit internal/diagnose/diskwatch/file.go '/Begin(&f.read)/d'

plant 'diskwatch: only pending operations count' \
  --test ./internal/test/sim TestDiagnosticsOfASlowDisk \
  --edit internal/diagnose/diskwatch/watch.go 's/if now-began >= SlowAfter {/if false {/'

plant 'diskwatch: a stalled node always steps aside' \
  --test ./internal/test/sim TestReadsWhileAllDisksAreSlow \
  --edit node/internal/fitness/outlier.go 's/return 2\*better >= len(others)+1/return better >= 0/'

plant 'diskwatch: a stalled node never steps aside' \
  --test ./internal/test/sim TestReadsWhileAllDisksAreSlow \
  --edit node/internal/fitness/outlier.go 's/return 2\*better >= len(others)+1/return better < 0/'

plant 'diskwatch: a stop has no limit' \
  --test ./internal/test/sim TestAStopThatTheDiskHoldsUp \
  --edit node/run.go '/^\twatch.begin()$/d'

plant 'diskwatch: slow replicas refuse read repairs' \
  --test ./internal/test/sim TestReadRepairWhileAllDisksAreSlow \
  --edit replica/apply.go 's/r.env.stalledWrites()/r.env.stalled()/'
