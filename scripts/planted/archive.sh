# shellcheck shell=bash
# The archive of events in backups.

plant 'archive: a backup after a loss replaces older ones' \
  --test ./internal/backup/coverage TestRule \
  --edit internal/backup/coverage/rule.go 's/case e.epoch != older.epoch:/case false:/'

plant 'archive: one clock ages it' \
  --test ./internal/backup/coverage TestRule \
  --edit internal/backup/coverage/period.go 's/m.End-m.jump()/m.End/'

plant 'archive: the evidence of a cutoff is pruned' \
  --test ./internal/backup/coverage TestRule \
  --edit internal/backup/coverage/backup.go 's/if previous.Cutoff > e.highest {/if false {/'

plant 'archive: a backup below a quorum replaces others' \
  --test ./internal/backup/archive TestNoHistoryLosesAnEvent \
  --edit internal/backup/events.go 's/ && m.readsQuorum()//'

plant 'archive: a lost period ends it' \
  --test ./internal/backup/archive TestUnreadablePeriodDeletesNothing \
  --edit internal/backup/period.go 's/if len(folders) == 0 /if len(folders) < 0 /'

plant 'archive: an extract without its manifest is deleted' \
  --test ./internal/backup/archive TestOneBadFileCostsNoOther \
  --edit internal/backup/prune_events.go 's/case a.mayBeOnlyCopy(&b, all):/case false:/'

plant 'archive: a search misses a new extract' \
  --test ./internal/backup/archive TestSearchBesidePruneIsWholeOrFails \
  --edit internal/backup/archive/archive.go 's/repo.ListSettled(/repo.List(/'

plant 'archive: a gap is a shorter answer' \
  --test ./internal/backup/archive TestOneBadFileCostsNoOther \
  --edit internal/backup/archive/plan.go 's/if len(plan.Gaps) > 0 /if false /'

plant 'archive: a loss during a backup looks like an erasure' \
  --test ./internal/backup/archive TestLossDuringABackup \
  --edit internal/backup/continuity.go 's/if c.LostMeanwhile {/if false {/'

plant 'archive: older disks look like an erasure' \
  --test ./internal/backup/archive TestStartFromOlderDisks \
  --edit internal/backup/continuity.go 's/if !c.RewoundAt.IsZero() {/if false {/'

plant 'archive: a stale catalog is trusted' \
  --test ./internal/backup/archive TestUnconfirmedCatalogReplacesNothing \
  --edit internal/backup/events.go 's/ && !t.Continuity.Unconfirmed//'

plant 'archive: a dropped rule is forgotten' \
  --test ./internal/backup/archive TestARuleStaysVisibleAfterItIsDropped \
  --edit internal/backup/writer.go 's/w.expiries.Add(b.expiries...)/w.expiries.Add()/'

plant 'archive: prune deletes the pack of a damaged chunk' \
  --test ./internal/backup/archive TestPruneGoesOnPastABadChunk \
  --edit internal/backup/prune.go 's/return b.Extract.Damaged, nil/return nil, nil/'

plant 'archive: a backup builds on a cold pack' \
  --test ./internal/backup/archive TestColdFilesAreNamedAndNotBuiltOn \
  --edit internal/backup/writer.go 's/if !warm {/if !warm \&\& false {/'

plant 'archive: prune deletes borrowed packs' \
  --test ./internal/backup/archive TestExtractBorrowsThePacksOfItsOriginal \
  --edit internal/backup/prune.go 's/borrowed\[id\] = true/borrowed[id] = false/'

plant 'archive: an erasure ignores a running writer' \
  --test ./internal/backup/archive TestErasureBesideABackupAndAPrune \
  --edit internal/backup/erase.go 's/case len(e.state.unfinished) > 0:/case false:/'

plant 'archive: an erasure does not read back' \
  --test ./internal/backup/archive TestOneBadWriteCostsNoEvent \
  --edit internal/backup/erase_replace.go 's/if err := c.readBack(ctx); err != nil {/if err := ctx.Err(); err != nil {/'

plant 'archive: an erasure leaves old versions' \
  --test ./internal/backup/archive TestErasureRemovesOnlyTheVersionsWithAMatch \
  --edit internal/backup/erase.go 's/if len(e.versions.doomed) == 0 {/if true {/'

plant 'archive: an erasure removes old versions of a damaged replacement' \
  --test ./internal/backup/archive TestErasureKeepsVersionsUntilTheirReplacementIsIntact \
  --edit internal/backup/erase_versions.go 's/case len(e.state.unreached) > 0:/case false:/'

plant 'archive: a backup trusts a chunk that an erasure has changed' \
  --test ./internal/backup/archive TestBackupAfterAnErasureIsComplete \
  --edit internal/backup/erase_replace.go 's/l.Sum = nil/l.Newest += 0/'
