# shellcheck shell=bash
# Backups, restores and the archive lose no row.

plant 'archive: a backup after a loss replaces older ones' \
  --test ./internal/backup/coverage TestRule \
  --edit internal/backup/coverage/rule.go 's/case e.epoch != older.epoch:/case false:/'

plant 'archive: one clock ages it' \
  --test ./internal/backup/coverage TestRule \
  --edit internal/backup/coverage/period.go 's/m.End-m.jump()/m.End/'

plant 'archive: a gap is a shorter answer' \
  --test ./internal/backup/archive TestOneBadFileCostsNoOther \
  --edit internal/backup/archive/plan.go 's/if len(plan.Gaps) > 0 /if false /'

plant 'archive: prune deletes borrowed packs' \
  --test ./internal/backup/archive TestExtractBorrowsThePacksOfItsOriginal \
  --edit internal/backup/prune.go 's/borrowed\[id\] = true/borrowed[id] = false/'

plant 'prune: it looks only once' \
  --test ./internal/backup TestPruneIsSafeBesideWriters \
  --edit internal/backup/prune.go 's/all, err := r.lookAgain(ctx, first)/all := first/'

plant 'scrub: every backup reads the same share' \
  --test ./internal/backup/create TestAllBackupsAreWholeAfterSevenRuns \
  --edit internal/backup/scrub.go 's/return b.scrubbed%scrubShares + 1/return b.scrubbed/'

plant 'witness: any 404 proves absence' \
  --test ./internal/backup/objstore TestOperationsOutlastFaults \
  --edit internal/backup/objstore/transport.go 's/return isErrorDocument(start)/return true/'

plant 'restore: the checksum ignores values' \
  --test ./internal/backup/protocol TestChecksumFindsChanges \
  --edit internal/backup/protocol/checksum.go '/h.addBytes(c.Value)/d'

plant 'restore: a table with rows gives way without --replace' \
  --test ./internal/backup/target TestDecide \
  --edit internal/backup/target/decide.go 's/case !s.hasRows && sameColumns/case sameColumns/'

plant 'data directories: counted hints are left out' \
  --test ./internal/backup/datadir TestValuesOfReleases \
  --edit internal/backup/datadir/pending.go 's/if t == nil || s.delivered(t, k, born) {/if t == nil || born > 0 {/'

plant 'data directories: values of format 1 are not converted' \
  --test ./internal/backup/datadir TestValuesOfReleases \
  --edit internal/backup/datadir/scan.go 's/^\tif m.convert {/\tif m.convert \&\& m.now < 0 {/'

plant 'backups: one replica says that a segment is unchanged' \
  --test ./internal/test/sim TestBackupThroughAStaleReplica \
  --edit internal/backup/source/reader.go 's/^\tw.next.Options.Level = level/&\n\tif len(q.Previous) > 0 {\n\t\tw.next.Options.Level = quorum.One\n\t}/'

plant 'skipping: sums are not compared' \
  --test ./internal/backup/create TestSkippingSeesEveryChange \
  --edit internal/backup/source/skip.go 's/known && segment.Sum(sum) == q.Recorded\[window\]/known || sum[0] == 0/'

plant 'rescue: files that the manifest does not know are left out' \
  --test ./internal/backup/datadir TestRescueOfADamagedManifest \
  --edit storage/internal/rebuild/manifest.go 's/range m.Unknown(files) {/range files[:0] {/'
