# shellcheck shell=bash
# Bugs that move or double the lines of a log file, and checks that pass by accident.

plant "log files: any date in a line is the line's time" \
  --test ./cmd/dunlin/internal/eventfile TestALineHasOnlyATimeThatStandsWhereTheOthersDo \
  --edit cmd/dunlin/internal/eventfile/logtimes.go 's/ && c.matches(l.usual) / /'

plant 'log files: equal lines of one file become one event' \
  --test ./cmd/dunlin/internal/eventfile TestAKeyedAppendOfAnyBeginningRepeatsItsIDs \
  --edit cmd/dunlin/internal/eventfile/logtimes.go 's/uint32(s.line), first.hash/0, first.hash/'

plant 'synced writes: a node that has lost some does not say so' \
  --test ./internal/bench/soak TestADiskThatLosesSyncedWritesFailsTheRun \
  --edit internal/cluster/copyguard/lostwrites.go 's/ || g.reportedLoss {/ || !g.reportedLoss {/'

plant 'synced writes: a write that was never synced counts as lost' \
  --test ./storage TestSyncedPositionSurvivesPowerLosses \
  --edit storage/committer.go 's/if err == nil && done.synced {/if err == nil {/'

plant 'half a line is stored' \
  --test ./cmd/dunlin/internal/eventfile TestLastLineOfAFileThatHasJustChanged \
  --edit cmd/dunlin/internal/eventfile/growing.go 's/Abs() < GrowingPeriod/Abs() < 0/'
