# shellcheck shell=bash
# What a disk has acknowledged stays readable, and damage is noticed.

plant 'power loss: a write is acknowledged before its sync' \
  --test ./internal/test/e2e TestDiskLosesPower \
  --edit storage/committer.go 's/if e.cfg.Durability != Periodic {/if false {/' \
  --edit storage/committer.go 's/done.synced = c.engine.cfg.Durability != Periodic/done.synced = false/' \
  --edit storage/committer.go '/^\te.syncer.dirty()$/d'

plant 'power loss: a new directory is not synced into its parent' \
  --test ./internal/test/e2e TestDiskLosesPower \
  --edit storage/directory.go 's/return stopmark.SyncDir(fs, filepath.Dir(filepath.Clean(dir)))/_ = filepath.Dir; return nil/'

plant 'logged: Pebble may recycle a log that has rows' \
  --test ./storage TestLoggedRowsAreWrittenOnceBeforeTheirSeal \
  --edit storage/internal/logfile/keeper.go 's/return k.open\[number\] > 0 || /return /'

plant 'logged: a commit is acknowledged without being logged' \
  --test ./storage TestLoggedRowsOutliveCrashes \
  --edit storage/internal/runs/logged.go 's/b.batch.LogData(g.buffer.Encode(b.commit), nil)/b.batch.LogData(g.buffer.Encode(b.commit)[:0], nil)/'

plant 'logged: a row is read without its checksum' \
  --test ./storage TestDamagedLoggedRowCostsOnlyItsRange \
  --edit storage/internal/runs/rowlog/block.go 's/if crc32.Checksum(entry, castagnoli) != p.checksum/if false/'

plant 'logs: the mark of a clean stop is ignored' \
  --test ./storage TestAnyDamageAfterACleanStopIsRefused \
  --edit storage/internal/stopmark/mark.go 's/ || m.outdatedBy(names) {/ || m.outdatedBy(names) || true {/'

plant 'logs: a checkpoint is not synced' \
  --test ./internal/replica TestRowsBeforeAFenceAreNeverLostSilently \
  --edit storage/checkpoint.go 's/number, pebble.Sync)/number, pebble.NoSync)/'

plant 'logs: a store behind its checkpoint opens' \
  --test ./storage TestRowsBehindACheckpointAreAnOlderCopy \
  --edit storage/checkpoint.go 's/return errOlderRows/return nil/'

plant 'logs: deleted rows return after an accepted log' \
  --test ./internal/test/sim/life TestAcceptedLog \
  --edit internal/replica/lostlog.go 's/}), doubted...)/}), doubted[:0]...)/'

plant 'manifest: any invalid last record counts as torn' \
  --test ./storage TestDamagedManifestIsRefused \
  --edit storage/manifestcheck.go 's/!m.looksTorn(at) || //'

plant 'a damaged file that cannot be read passes for deleted rows' \
  --test ./storage TestDamagedFileIsRemovedOnlyIfAllItsRowsAreDeleted \
  --edit storage/internal/runs/salvage.go 's/return key != nil || err != nil/return key != nil \&\& err == nil/'

plant 'damage: a block takes the rows of other runs along' \
  --test ./internal/test/sim TestSoleReplicaWaitsForItsOperator \
  --edit internal/replica/quarantine/stages.go 's|if g.Damage == nil { // release 0.3|if true { // release 0.3|'

plant 'runs: a piece is installed before the log is synced' \
  --test ./storage/internal/runs TestCrashInASealKeepsABatchWhole \
  --edit storage/internal/runs/job.go 's/s.db.LogData(nil, pebble.Sync)/s.db.LogData(nil, pebble.NoSync)/'

plant 'runs: a job that ends early drops its inputs' \
  --test ./storage/internal/runs TestModel \
  --edit storage/internal/runs/job.go 's/^\tif !j.complete() {$/\tif false {/'

plant 'merges: packs are not read back' \
  --test ./storage/internal/runs TestJobThatChangesARowKeepsItsInputs \
  --edit storage/internal/runs/pack/check.go 's/if sum != w.finished/if false/'

plant 'blocks: a new block is not compared with its entries' \
  --test ./storage/internal/runs TestFaultInTheRowsOfABlockIsFound \
  --edit storage/internal/runs/block_encoder.go 's/if !bytes.Equal(e.decoded, e.entries) {/if !bytes.Equal(e.decoded, e.decoded) {/'

plant 'blocks: the checksum is not compared' \
  --test ./storage/internal/runs TestDamagedBlockIsRefused \
  --edit storage/internal/runs/block.go 's/if end < 0 || xxhash.*/if end < 0 {/'

plant 'packs: the format changes for writer and reader alike' \
  --test ./storage/internal/runs/pack TestStoredPacksAreRead \
  --edit storage/internal/runs/pack/keys.go 's/return time \* 1000/return time * 1024/'

plant 'stored formats: a pack has another hash' \
  --test ./storage/internal/runs TestStoredPacksHaveTheStoredSynopses \
  --edit storage/internal/runs/synopses.go 's/xxhash.Sum64(encoded)/xxhash.Sum64(encoded[1:])/'

plant 'synopsis codec: the checksum is not compared' \
  --test ./internal/format/synopsis TestDamagedSynopsisIsMissing \
  --edit internal/format/synopsis/header.go 's/if crc32.Checksum(/if false \&\& crc32.Checksum(/'

plant 'sectors: an excise ignores a read error' \
  --test ./storage TestReadErrorDuringExciseLosesNothing \
  --edit storage/internal/pebblefs/reads.go 's/if excising() {/if false {/'

plant 'sectors: replicas drop unreadable blocks without a witness' \
  --test ./antientropy TestUnreadableBlockNeedsAWitness \
  --edit antientropy/loss.go 's/g.Damage.Unreadable && !p.accept/false \&\& !p.accept/'

plant 'life: a node starts without the end of its row log' \
  --life 90 'wrong rows, such as' \
  --fault 'flip a bit at the end of a log' \
  --edit storage/acceptlog.go 's/range damaged {/range damaged[:0] {/' \
  --edit storage/checkpoint.go 's/return errOlderRows/return nil/' \
  --edit storage/engine.go '/^\t*e.evictAtStop()$/d'

plant 'life: a damaged block condemns all rows around it' \
  --life 50 'wrong rows, such as .* is missing at' \
  --edit internal/replica/quarantine/stages.go 's|return \(q.env.Engine.Repairer.DropDamage(.*)\)|return errors.Join(\1, q.env.Engine.Cut(g.Lower, g.Upper))|'

plant 'synced writes: a node that has lost some does not say so' \
  --test ./internal/bench/soak TestADiskThatLosesSyncedWritesFailsTheRun \
  --edit internal/cluster/copyguard/lostwrites.go 's/ || g.reportedLoss {/ || !g.reportedLoss {/'

plant 'open run: sums are stored before their packs are flushed' \
  --test ./storage/internal/runs TestPowerCutInACloseLeavesNoSumWithoutItsPacks \
  --edit storage/internal/runs/open_close.go 's/s\.flush(ctx)/ctx.Err()/'

plant 'open run: a block may overlap another' \
  --test ./storage TestAddBlockRefusesWhatIsNotSafe \
  --edit storage/internal/runs/block_index.go 's/block.Last) <= 0 {/block.Last) < 0 {/'

plant 'open run: a leaf keeps its sum after a removal' \
  --test ./storage/internal/runs TestSumOfAnEditedLeafStaysVoid \
  --edit storage/internal/runs/open.go 's/leaf.void = true/leaf.void = false/'

plant 'logs: an accepted log drops the blocks after its damage' \
  --test ./storage TestAcceptedLogKeepsEveryReadableBlock \
  --edit storage/internal/runs/afterloss.go 's/ || edited\[in.run\] {/ || edited[in.run] || true {/'

plant 'damage: the open run takes a block into a masked span' \
  --test ./storage TestBlockAfterDamageIsNotMasked \
  --edit storage/repairer.go 's/err = r.runs.OpenRuns.EndDamaged(ctx, span)/_ = span/'

plant 'open run: anti-entropy skips a block that is being applied' \
  --test ./storage/internal/runs TestBlockArrivesWhenItsBatchIsApplied \
  --edit storage/internal/runs/block_index.go 's/arrival: math.MaxUint64/arrival: math.MaxUint64 * 0/'

plant 'open run: a search counts the first row of a block and its copy' \
  --test ./storage/internal/runs TestRowThatABlockHasTooCountsOnce \
  --edit storage/internal/runs/columns_sharing.go 's/times.least > times.greatest {/times.least >= times.greatest {/'
