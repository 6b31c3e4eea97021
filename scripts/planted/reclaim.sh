# shellcheck shell=bash
# Reclaiming disk space.

plant 'reclaim: an erasure misses the last file of its span' \
  --test ./storage TestWipeRewritesOnlyWhatWasErased \
  --edit storage/listing.go '/^\tadd(s)$/d'

plant 'reclaim: an erasure waits for a table that has come into use' \
  --test ./storage TestWipeOutlastsATableBeingWritten \
  --edit storage/wipe.go 's/return !there\[name\]/return isLog(name) \&\& !there[name]/'

plant 'reclaim: an erasure leaves the inputs of a job to the job' \
  --test ./storage TestWipeAmidMerges \
  --edit storage/internal/runs/inspect.go 's/^\t\tfirst := record.AppendSpacePrefix/\t\tif src.job != nil \&\& src.job.output != src {\n\t\t\tcontinue\n\t\t}\n&/'

plant 'reclaim: a removed name is remembered' \
  --test ./internal/replica/names TestWriterNeverSkipsAnEntry \
  --edit internal/replica/names/writer.go 's/s.remove(w.hash(run))/s.remove(w.hash(nil))/'

plant 'reclaim: rows that leave a run keep their space' \
  --test ./internal/test/sim TestDepartureFreesSpace \
  --edit storage/hotkeys.go 's/e.reclaimLater(garbage)/e.reclaimLater(garbage[:0])/'
