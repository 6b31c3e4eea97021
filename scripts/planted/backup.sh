# shellcheck shell=bash
# Backups, restores and exports.

plant 'prune: it looks only once' \
  --test ./internal/backup TestPruneIsSafeBesideWriters \
  --edit internal/backup/prune.go 's/all, err := r.lookAgain(ctx, first)/all := first/'

plant 'prune: a writer does not check its base' \
  --test ./internal/backup TestPruneIsSafeBesideWriters \
  --edit internal/backup/begin.go 's/if baseOf(all, o) != base {/if false {/'

plant 'scrub: every backup reads the same share' \
  --test ./internal/backup/create TestAllBackupsAreWholeAfterSevenRuns \
  --edit internal/backup/scrub.go 's/return b.scrubbed%scrubShares + 1/return b.scrubbed/'

plant 'scrub: other rows are written into an old pack' \
  --test ./internal/backup/create TestChangedRowsAreNotWrittenIntoOldBackups \
  --edit internal/backup/scrub_repair.go 's/if sha256.Sum256(data) == c.SHA256 {/if sha256.Sum256(data) != (Sum{}) {/'

plant 'witness: one listing decides' \
  --test ./internal/backup TestOneWrongResponseMakesPruneDeleteNothingMore \
  --edit internal/backup/witness.go 's/both := slices.Concat(first, second)/both := slices.Concat(first, second[:0])/'

plant 'witness: one read proves absence' \
  --test ./internal/backup TestOneWrongResponseMisleadsNoRestore \
  --edit internal/backup/witness.go 's/if err != nil || len(absent) == 0 {/if err != nil || len(absent) >= 0 {/'

plant 'witness: any 404 proves absence' \
  --test ./internal/backup/objstore TestOperationsOutlastFaults \
  --edit internal/backup/objstore/transport.go 's/return isErrorDocument(start)/return true/'

plant 'rowchunk: restored cells never expire' \
  --test ./internal/backup/rowchunk TestRowsSurviveAChunk \
  --edit internal/backup/rowchunk/convert.go 's/ TTL: from.TTL, Expiry: from.Expiry, Value: from.Value}/ Value: from.Value}/'

plant 'rowchunk: expired cells are restored' \
  --test ./internal/backup/rowchunk TestExpiredAndDroppedCellsAreLeftOut \
  --edit internal/backup/rowchunk/convert.go 's/if from.Expired(now) || /if /'

plant 'rowchunk: a counter keeps only its last shard' \
  --test ./internal/backup/rowchunk TestCountersAreStoredAsSums \
  --edit internal/backup/rowchunk/counter.go 's/sum = sum.Plus(shard.Decode(shards\[i\].Value))/sum = shard.Decode(shards[i].Value)/'

plant 'export: a slice skips the chunks that only touch it' \
  --test ./internal/backup/export TestStaticColumns \
  --edit internal/backup/export/static.go 's/max(s.first, o.first) <= min/max(s.first, o.first) < min/'

plant 'export: a partition with only a static row is left out' \
  --test ./internal/backup/export TestStaticColumns \
  --edit internal/backup/export/static.go 's/; !s.shown {/; false {/'

plant 'restore: the checksum ignores values' \
  --test ./internal/backup/protocol TestChecksumFindsChanges \
  --edit internal/backup/protocol/checksum.go '/h.addBytes(c.Value)/d'

plant 'restore: a table with rows gives way without --replace' \
  --test ./internal/backup/target TestDecide \
  --edit internal/backup/target/decide.go 's/case !s.hasRows && sameColumns/case sameColumns/'

plant 'restore: rows that are read back are not compared' \
  --test ./internal/test/e2e TestRestoreOverwritesOnlyWithReplace \
  --edit internal/backup/restore/table.go 's/; found != expected {/; false {/'

plant 'restore: static rows are written empty' \
  --test ./internal/test/e2e TestRestoreOverwritesOnlyWithReplace \
  --edit internal/backup/target/write.go 's/record.Head{Static: row.Row}/record.Head{}/'

plant 'restore: a damaged backup leaves its tables behind' \
  --test ./internal/test/e2e TestRestoreOfADamagedBackupChangesNothing \
  --edit internal/backup/restore/restore.go 's/if t.State == protocol.Absent {/if false \&\& t.State == protocol.Absent {/'

plant 'data directories: counted hints are left out' \
  --test ./internal/backup/datadir TestValuesOfReleases \
  --edit internal/backup/datadir/pending.go 's/if t == nil || s.delivered(t, k, born) {/if t == nil || born > 0 {/'

plant 'data directories: values of format 1 are not converted' \
  --test ./internal/backup/datadir TestValuesOfReleases \
  --edit internal/backup/datadir/scan.go 's/^\tif m.convert {/\tif m.convert \&\& m.now < 0 {/'

plant 'data directories: a delivered hint is merged again' \
  --test ./internal/backup/datadir TestHintsOlderThanTheHorizonWereDelivered \
  --edit internal/backup/datadir/pending.go 's/if t == nil || s.delivered(t, k, born) {/if t == nil {/'

plant 'data directories: ranges that were given away are read' \
  --test ./internal/backup/datadir TestScanMatchesModel \
  --edit internal/backup/datadir/scan.go 's/readable\[i\].And(within)/within/'

plant 'data directories: an old directory is merged' \
  --test ./internal/backup/datadir TestDirectoryOlderThanTheHorizon \
  --edit internal/backup/datadir/coverage.go 's/d.fence.Seconds() >= horizon {/d.fence.Seconds() >= 0 {/'

plant 'backups: one replica says that a segment is unchanged' \
  --test ./internal/test/sim TestBackupThroughAStaleReplica \
  --edit internal/backup/source/reader.go 's/^\tw.next.Options.Level = level/&\n\tif len(q.Previous) > 0 {\n\t\tw.next.Options.Level = quorum.One\n\t}/'

plant 'backups: checksums are not compared' \
  --test ./internal/test/sim TestBackupSeesChangesToOldRows \
  --edit internal/backup/segment/layers.go 's/return p.Count > 0 && bytes.Equal(p.Sum, previous.Sum)/p.Sum = previous.Sum\n\t&/'

plant 'backups: a plain quorum of two datacenters' \
  --test ./internal/test/sim TestBackupOfTwoDatacenters \
  --edit internal/backup/create/create.go 's/DefaultLevel = "each_quorum"/DefaultLevel = "quorum"/'

plant 'skipping: sums are not compared' \
  --test ./internal/backup/create TestSkippingSeesEveryChange \
  --edit internal/backup/source/skip.go 's/known && segment.Sum(sum) == q.Recorded\[window\]/known || sum[0] == 0/'

plant 'skipping: expired cells stay' \
  --test ./internal/backup/create TestSkippingSeesEveryChange \
  --edit internal/backup/segment/skip.go 's/c.Expires != 0 && /c.Expires < 0 \&\& /'

plant 'skipping: retired windows stay' \
  --test ./internal/backup/create TestSkippingSeesEveryChange \
  --edit internal/backup/segment/skip.go 's/g.Window < v.Floor/false/'

plant 'skipping: dropped columns stay' \
  --test ./internal/backup/create TestSkippingSeesEveryChange \
  --edit internal/backup/segment/skip.go 's/ || c.Dropped != v.Dropped//'

plant 'skipping: the rows that were read are not compared' \
  --test ./internal/backup/create TestSkippingSeesEveryChange \
  --edit internal/backup/segment/skip.go 's/if read == nil || !slices.Equal.*/if read == nil {/'

plant 'skipping: a changed layer loses its skipped rows' \
  --test ./internal/backup/create TestSkippingSeesEveryChange \
  --edit internal/backup/segment/skip.go 's/if !kept && /if false \&\& !kept \&\& /'

plant 'skipping: a changed range loses its total' \
  --test ./internal/backup/create TestSkippingSeesAnEmptiedRange \
  --edit internal/backup/create/recorded.go 's/l.changed\[first\] = append.*/for _, w := range windows { delete(l.totals[first], w) }/'

plant 'skipping: merged layers lose their skipped rows' \
  --test ./internal/backup/create TestSkippingReadsMergedLayers \
  --edit internal/backup/create/recorded.go 's/delete(windows, g.Window)/_ = g/'

plant 'skipping: one replica decides' \
  --test ./coordinator TestSumsNeedEveryResponder \
  --edit coordinator/sums.go 's/if differ || first.Unknown {/if differ \&\& false || first.Unknown {/'

plant 'skipping: a moving range has sums' \
  --test ./coordinator TestSumsWaitForMovesAndUpgrades \
  --edit coordinator/sums.go 's/ || e.anyMoves(ranges)//'

plant 'skipping: a damaged range has sums' \
  --test ./internal/replica TestWindowSumsFollowChanges \
  --edit internal/replica/window_sums.go 's/r.InQuarantine(id) || //'
