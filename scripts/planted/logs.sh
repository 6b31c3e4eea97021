# shellcheck shell=bash
# The ends of logs and manifests: clean stops, crashes, checkpoints and table ids.

plant 'logs: the mark of a clean stop is ignored' \
  --test ./storage TestAnyDamageAfterACleanStopIsRefused \
  --edit storage/internal/stopmark/mark.go 's/ || m.outdatedBy(names) {/ || m.outdatedBy(names) || true {/'

plant 'logs: the mark names only the newest log' \
  --test ./storage TestMarkVouchesForOlderLiveLogs \
  --edit storage/laststop.go 's/Mark(dir, liveLogs)/Mark(dir, min(liveLogs, 1))/'

plant 'logs: an outdated mark is believed' \
  --test ./storage TestUnsyncedTailsNeverStopAStart \
  --edit storage/internal/stopmark/mark.go 's/ || m.outdatedBy(names) {/ || len(names) == 0 {/'

plant 'logs: any later chunk proves a sync' \
  --test ./storage TestUnsyncedTailsNeverStopAStart \
  --edit storage/internal/logfile/hole.go 's/s.distinct > 2/s.distinct > 0/'

plant 'logs: no later chunk proves a sync' \
  --test ./storage TestDamageBeforeASyncedRecordIsRefusedAfterACrash \
  --edit storage/logcheck.go 's/hole == logfile.Proven/hole > logfile.Proven/'

plant 'logs: a checkpoint is not synced' \
  --test ./internal/replica TestRowsBeforeAFenceAreNeverLostSilently \
  --edit storage/checkpoint.go 's/number, pebble.Sync)/number, pebble.NoSync)/'

plant 'logs: a store behind its checkpoint opens' \
  --test ./storage TestRowsBehindACheckpointAreAnOlderCopy \
  --edit storage/checkpoint.go 's/return errOlderRows/return nil/'

plant 'logs: the fence rises at once after a restart' \
  --test ./antientropy/internal/purge TestFenceWaitsForARoundAfterARestart \
  --edit antientropy/internal/purge/keeper.go 's/if k.restarted {/if false {/'

plant 'logs: a table id is given out twice' \
  --test ./internal/replica TestCatalogThatLacksAStoredTableIsRefused \
  --edit internal/replica/tableids.go 's/table >= v.NextTable()/table > v.NextTable()/'

plant 'logs: manifests are switched without a sync' \
  --test ./storage TestManifestSwitchSurvivesAPowerLoss \
  --edit storage/internal/pebblefs/markers.go 's/return stopmark.SyncDir(o.FS, o.PathDir(path))/_ = stopmark.SyncDir; return nil/'

plant 'logs: file numbers can be guessed' \
  --test ./storage TestImitationAtTheEndOfARecycledLog \
  --edit storage/laststop.go 's/logfile.Renumber(r.dir.fs, dir)/logfile.Renumber(r.dir.fs, filepath.Dir(dir))/'

plant 'logs: Pebble reads a log by itself' \
  --test ./storage TestImitationAtTheEndOfARecycledLog \
  --edit storage/internal/logfile/replay.go 's/err != nil || number == 0/err != nil || number >= 0/'

plant 'logs: any chunk of a log with a guessable number is proof' \
  --test ./storage TestImitationAtTheEndOfARecycledLog \
  --edit storage/internal/logfile/hole.go 's/IsSecret(l.Number) || r.at%BlockSize == 0/true/'

plant 'logs: a key in a manifest passes for a record' \
  --test ./storage FuzzTornManifest \
  --edit storage/manifestcheck.go 's/nextFile <= number && number <= nextFile+lostFileNumbers/number > 0/'

plant 'logs: any name accepts a damaged log' \
  --test ./storage TestAcceptingALogOverrulesNothingElse \
  --edit storage/acceptlog.go 's/!slices.Contains(r.flags, name)/len(r.flags) == 0/'

plant 'logs: the mark goes before the acceptance is stored' \
  --test ./storage TestAcceptanceOutlastsItsEvidence \
  --edit storage/laststop.go 's/len(logsOfStore(accepted, store)) > 0/false/'

plant 'logs: an accepted log puts no row in doubt' \
  --test ./internal/replica TestAcceptedLogPutsAllRowsInDoubt \
  --edit internal/replica/lostlog.go 's/}), doubted...)/}), doubted[:0]...)/'

plant 'logs: counters keep their shards after an accepted log' \
  --test ./internal/replica TestShardsEndWithAnAcceptedLog \
  --edit internal/replica/lostlog.go '/r.shardIDs.forget(id)/d'

plant 'logs: a node that has lost a log is a witness' \
  --test ./antientropy TestWitnessesAfterADamagedLog \
  --edit antientropy/lostlog.go 's/|| !a.env.LostLog(m.ID)/|| true/'

plant 'logs: deleted rows return after an accepted log' \
  --test ./internal/test/sim/life TestAcceptedLog \
  --edit internal/replica/lostlog.go 's/}), doubted...)/}), doubted[:0]...)/'
