# shellcheck shell=bash
# Unsealed rows in the write-ahead log (ADR 88).

plant 'logged: Pebble may recycle a log that has rows' \
  --test ./storage TestLoggedRowsAreWrittenOnceBeforeTheirSeal \
  --edit storage/internal/logfile/keeper.go 's/return k.open\[number\] > 0 || /return /'

plant 'logged: a buffer does not hold its logs' \
  --test ./storage/internal/runs TestModel \
  --edit storage/internal/logfile/keeper.go 's/return floor <= number })/return floor == 0 })/'

plant 'logged: a commit is acknowledged without being logged' \
  --test ./storage TestLoggedRowsOutliveCrashes \
  --edit storage/internal/runs/logged.go 's/b.batch.LogData(g.buffer.Encode(b.commit), nil)/b.batch.LogData(g.buffer.Encode(b.commit)[:0], nil)/'

plant 'logged: a start forgets a removal' \
  --test ./storage TestLoggedRowsOutliveCrashes \
  --edit storage/internal/runs/rowlog/replay.go 's/b.restore(c, r.Removed, visit)/b.restore(c, nil, visit)/'

plant 'logged: a start does not sync the logs that it replays' \
  --test ./storage TestPowerLossAfterAKillLosesNoReplayedRow \
  --edit storage/laststop.go 's/errors.Join(file.Sync(), file.Close())/errors.Join(file.Close())/'

plant 'logged: a start does not miss a damaged commit' \
  --test ./storage TestDamagedLogOfABufferNeedsAnOperator \
  --edit storage/internal/runs/rowlog/replay.go 's/whole = r.countListed(found) == /whole = r.countListed(found) <= /'

plant 'logged: a row is read without its checksum' \
  --test ./storage TestDamagedLoggedRowCostsOnlyItsRange \
  --edit storage/internal/runs/rowlog/block.go 's/if crc32.Checksum(entry, castagnoli) != p.checksum/if false/'

plant 'logged: a read error of a log is no damage' \
  --test ./storage TestUnreadableLoggedRowMayComeBack \
  --edit storage/internal/pebblefs/reads.go 's/ && kind != ".log"//'

plant 'logged: the repair of a row drops its whole block' \
  --test ./storage TestDamagedLoggedRowCostsOnlyItsRange \
  --edit storage/internal/runs/logged_damage.go 's/return err == nil && bytes.Compare(rowKey, last) > 0/return false \&\& bytes.Compare(rowKey, last) > 0/'

plant 'logged: an erasure does not have the rows sealed' \
  --test ./storage TestWipeOfLoggedRows \
  --edit storage/internal/runs/logged.go '/^\t\t\tsrc.early = true$/d'

plant 'logged: a rescue stops at a damaged row' \
  --test ./storage TestWorkspaceReadsLoggedRows \
  --edit storage/internal/runs/logged_damage.go '/state.lost = lost/d'

plant 'logged: anti-entropy skips the rows that arrived with its mark' \
  --test ./storage/internal/runs/rowlog TestArrivedSinceSkipsOnlyEarlierMarks \
  --edit storage/internal/runs/rowlog/buffer.go 's/b.arrivals\[i\].mark >= mark/b.arrivals[i].mark > mark/'

plant 'logged: a pointer has the time of an older commit' \
  --test ./storage TestTailsSkipNoRow \
  --edit storage/internal/runs/rowlog/evict.go 's/e.view.commits\[commit\].newest/e.view.commits[0].newest/'

plant "logged: a row is shown after its partition's header" \
  --test ./storage TestReadersSeeWholeBatchesInOrder \
  --edit storage/logged.go 's/slices.BinarySearch(keyed, t); found/slices.BinarySearch(keyed, t); found \&\& !runs.MayLog(r.key, r.value)/'

plant 'logged: a reader sees half of a removal' \
  --test ./storage TestReadersSeeWholeBatchesInOrder \
  --edit storage/internal/runs/iter.go 's/ && m.agreesWith(root)//'

plant 'logged: a node does not wait for the feature level' \
  --test ./internal/replica TestFormatFollowsTheFeatureLevel \
  --edit internal/replica/adopt.go 's/level >= schema.FeatureLoggedRows/level >= schema.FeatureLoggedRows-1/'

plant 'logged: an erasure fails after a read error has passed' \
  --test ./storage TestUnreadableLoggedRowMayComeBack \
  --edit storage/blocks.go '/e.runs.NoteReadable/d'

plant 'logged: a rescue leaves out the commits whose keys are damaged' \
  --test ./storage TestDamagedKeysOfCommitsCostNoRow \
  --edit storage/sealing.go 's/Salvaged: salvaged/Salvaged: false/'

plant 'logged: a damaged file with the number of the flushed log stays' \
  --test ./storage TestDamagedFileWithoutRowsIsRemoved \
  --edit storage/hidden.go 's/case hasOnlyLogMarks(span):/case false:/'

plant 'logged: the removal of a damaged file loses the checkpoint' \
  --test ./storage TestDamagedLogMarksAreWrittenAgain \
  --edit storage/logmarks.go 's/{keyRowCheckpoint: checkpoint}/{}/'

plant 'logged: the removal of a damaged file loses the counts of synced batches' \
  --test ./storage TestDamagedLogMarksAreWrittenAgain \
  --edit storage/logmarks.go 's/= c.syncs/= 0/'

plant 'logged: a promise: a fence does not wait for the rows' \
  --test ./storage TestFenceIsNotAheadOfLoggedRows \
  --edit storage/checkpoint.go 's/number, pebble.Sync)/number, pebble.NoSync)/'

plant 'logged: a promise: a baseline covers later rows of an evicted generation' \
  --test ./storage TestRowsAfterAMarkAreFoundInBuffersAndLogs \
  --edit storage/internal/runs/logged.go '/g.source.arrival.Store(mark)/d'

plant 'logged: a promise: a key passes for a commit' \
  --test ./storage/internal/runs/rowlog TestOnlyLogDataIsACommit \
  --edit storage/internal/runs/rowlog/commit.go 's/kind == pebble.InternalKeyKindLogData/kind <= pebble.InternalKeyKindLogData/'
