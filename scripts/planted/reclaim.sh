# shellcheck shell=bash
# Reclaiming disk space.

plant 'reclaim: a start misses tombstones' \
  --test ./storage TestStartFindsDeletionsWithoutReadingTheStore \
  --edit storage/sweep.go 's/return record.Frees(space, c.Value)/return space > 99/'

plant 'reclaim: a start measures the whole store' \
  --test ./storage TestStartFindsDeletionsWithoutReadingTheStore \
  --edit storage/reclaim.go 's/err = s.search(ctx, &due)/due.add(Span{Upper: keysEnd})/'

plant 'reclaim: a region whose files have gone is forgotten' \
  --test ./storage TestSweepOutlastsItsListing \
  --edit storage/sweep.go '/s.postponed = append(s.postponed, deleted/d'

plant 'reclaim: a full disk keeps small garbage' \
  --test ./storage TestFullDiskFreesSmallRuns \
  --edit storage/reclaim.go 's/if p == reclaimFull && g.bytes > 0/if false \&\& g.bytes > 0/'

plant 'reclaim: an erasure misses the last file of its span' \
  --test ./storage TestWipeRewritesOnlyWhatWasErased \
  --edit storage/listing.go '/^\tadd(s)$/d'

plant 'reclaim: an erasure waits for a table that has come into use' \
  --test ./storage TestWipeOutlastsATableBeingWritten \
  --edit storage/wipe.go 's/return !there\[name\]/return isLog(name) \&\& !there[name]/'

plant 'reclaim: an erasure leaves the inputs of a job to the job' \
  --test ./storage TestWipeAmidMerges \
  --edit storage/internal/runs/inspect.go 's/^\t\tfirst := record.AppendSpacePrefix/\t\tif src.job != nil \&\& src.job.output != src {\n\t\t\tcontinue\n\t\t}\n&/'

plant 'reclaim: files cost the cache nothing' \
  --test ./storage TestCachePaysForFilesAndLoans \
  --edit storage/allowance.go 's/taken := min(a.files, a.limit()) + /taken := /'

plant 'reclaim: a removed name is remembered' \
  --test ./replica/names TestWriterNeverSkipsAnEntry \
  --edit replica/names/writer.go 's/s.remove(w.hash(run))/s.remove(w.hash(nil))/'

plant 'reclaim: rows that leave a run keep their space' \
  --test ./internal/test/sim TestDepartureFreesSpace \
  --edit storage/hotkeys.go 's/e.reclaimLater(garbage)/e.reclaimLater(garbage[:0])/'
