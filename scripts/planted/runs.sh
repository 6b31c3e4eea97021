# shellcheck shell=bash
# Sealed runs, their packs and their merges.

plant 'packs: a token is taken for the hash of its partition' \
  --test ./storage/internal/runs/pack TestAnyRowsComeBack \
  --edit storage/internal/runs/pack/keys.go 's/ || parsed.Token != token.Of(parsed.Partition)//'

plant 'packs: a float is rounded to a decimal' \
  --test ./storage/internal/runs/pack TestAnyRowsComeBack \
  --edit storage/internal/runs/pack/strings.go 's/return decimal, f.fromDecimal(decimal) == float/return decimal, true/'

plant 'packs: the format changes for writer and reader alike' \
  --test ./storage/internal/runs/pack TestStoredPacksAreRead \
  --edit storage/internal/runs/pack/keys.go 's/return time \* 1000/return time * 1024/'

plant 'runs: a piece is installed after rows were removed from it' \
  --test ./storage/internal/runs TestModel \
  --edit storage/internal/runs/job.go 's/if j.edited != nil \&\& /if false \&\& /'

plant 'runs: a piece is installed before the log is synced' \
  --test ./storage/internal/runs TestCrashInASealKeepsABatchWhole \
  --edit storage/internal/runs/job.go 's/s.db.LogData(nil, pebble.Sync)/s.db.LogData(nil, pebble.NoSync)/'

plant 'runs: received packs are installed before the log is synced' \
  --test ./storage/internal/runs TestModel \
  --edit storage/internal/runs/receive.go 's/s.db.LogData(nil, pebble.Sync)/s.db.LogData(nil, pebble.NoSync)/'

plant 'runs: received packs lose their ingest times' \
  --test ./storage/internal/runs TestModel \
  --edit storage/internal/runs/receive.go 's/p.rows.add(key, suffix, value, record.Latest(value))/p.rows.add(key, suffix, value, 0)/'

plant 'runs: a piece renews its snapshot after an edit' \
  --test ./storage/internal/runs TestModel \
  --edit storage/internal/runs/inputs.go 's/if r.job.edited != nil {/if false {/'

plant 'runs: a job that ends early drops its inputs' \
  --test ./storage/internal/runs TestModel \
  --edit storage/internal/runs/job.go 's/^\tif !j.complete() {$/\tif false {/'

plant 'runs: a bound leaves out the last rows' \
  --test ./storage/internal/runs TestModel \
  --edit storage/internal/runs/source.go 's/partition...), greatest+1)/partition...), greatest)/'

plant 'runs: a range deletion spares the pack at its end' \
  --test ./storage/internal/runs TestModel \
  --edit storage/internal/runs/edit.go 's/edges := \[\]\[\]byte{span.Lower, span.Upper}/edges := [][]byte{span.Lower}/'

plant 'runs: a merge forgets when its rows arrived' \
  --test ./storage/internal/runs TestModel \
  --edit storage/internal/runs/worker.go 's/max(j.output.arrival.Load(), in.arrival.Load())/j.inputs[0].arrival.Load()/'

plant 'runs: a time range shrinks to one that it contains' \
  --test ./storage/internal/runs TestRangesMissNoRow \
  --edit storage/internal/runs/times.go 's/last.greatest = max(last.greatest, r.greatest)/last.greatest = r.greatest/'

plant 'runs: a piece replaces the time ranges of earlier ones' \
  --test ./storage/internal/runs TestRangesMissNoRow \
  --edit storage/internal/runs/source.go 's/old := e.times.Load(); old != nil/old := e.times.Load(); false/'

plant 'runs: a store that release 0.3 may open gets time ranges' \
  --test ./storage/internal/runs TestSummaryFormat \
  --edit storage/internal/runs/summary.go 's/^\tb := \[\]byte{summaryPlain}$/\textended = true\n&/'

plant 'runs: a filter speaks for the first partition of the next' \
  --test ./storage/internal/runs TestReadsSkipRuns \
  --edit storage/internal/runs/filter.go 's/w.flush(binary.BigEndian.Uint32(w.last\[windowSize:\]))/w.flush(binary.BigEndian.Uint32(at[windowSize:]))/'

plant 'runs: a pack has rows of two ranges' \
  --test ./storage/internal/runs TestRemovingALeafReadsNoPack \
  --edit storage/internal/runs/piece.go 's/ || bytes.Compare(key, p.leafEnd) >= 0//'

plant 'merges: a pack is copied past the rows of another input' \
  --test ./storage/internal/runs TestMergesGiveTheRowsOfThePlainMerge \
  --edit storage/internal/runs/merge.go 's/return it.othersBeyond(lastKey(c.pack))/return true/'

plant 'merges: a copied pack is missing from the filter' \
  --test ./storage/internal/runs TestMergesGiveTheRowsOfThePlainMerge \
  --edit storage/internal/runs/merge.go 's/for i := range c.pack.Len() {/for i := range 0 {/'

plant 'merges: packs are not read back' \
  --test ./storage/internal/runs TestJobThatChangesARowKeepsItsInputs \
  --edit storage/internal/runs/pack/check.go 's/if sum != w.finished/if false/'

plant 'runs: erasure misses a pack that has changed its key' \
  --test ./storage/internal/runs TestRemnantsHaveOldPacks \
  --edit storage/internal/runs/inspect.go 's/part.Packed \&\& i < 2/part.Packed \&\& i < 1/'
