# shellcheck shell=bash
# Counts from columns, and their digests.

plant 'query columns: a filter on the stream needs no streams' \
  --test ./internal/query/round TestBatchesEqualRows \
  --edit internal/query/logql/needs.go 's/read := slices.Concat(p.kept, filteredSlots(p.stages))/read := slices.Concat(p.kept)/'

plant 'query columns: an unknown stage needs nothing' \
  --test ./internal/query/round TestBatchesEqualRows \
  --edit internal/query/logql/needs.go 's/known = false$/known = true/'

plant 'query columns: renamed fields come from columns' \
  --test ./internal/query/round TestBatchesEqualRows \
  --edit internal/query/logql/needs.go 's/n.data || renames || p.keepsRest/n.data || renames \&\& false || p.keepsRest/'

plant 'query columns: a level comes from the type alone' \
  --test ./internal/query/round TestBatchesEqualRows \
  --edit internal/query/logql/projection.go 's/ || !p.namesLevel(typ))/)/'

plant 'query columns: a type hides the candidate in a record' \
  --test ./internal/query/round TestBatchesEqualRows \
  --edit internal/query/logql/projection.go 's/len(p.program.levelMatchers) > 0 || //'

plant 'query columns: metadata is never read' \
  --test ./internal/query/round TestBatchesEqualRows \
  --edit internal/query/logql/projection.go 's/return p.parses || p.readsMetadata(stream)/return p.parses/'

plant 'query columns: a text line has a substitute' \
  --test ./internal/query/round TestBatchesEqualRows \
  --edit internal/query/logql/projection.go 's/return p.parses \/\/ a string.*/return false/'

plant 'query columns: a substitute is an OTLP record' \
  --test ./internal/query/round TestBatchesEqualRows \
  --edit internal/query/logql/projection.go 's/p.substitute = append(object, .}.)/p.substitute = bytes.Replace(append(object, 125), []byte("{ "), []byte("{"), 1)/'

plant 'query columns: a substitute lacks escapes' \
  --test ./internal/query/round TestBatchesEqualRows \
  --edit internal/query/logql/projection.go 's/object = append(object, .\\\\.)$//'

plant 'query columns: numbers of combinations overflow' \
  --test ./internal/query/round TestBatchWithManyCombinations \
  --edit internal/query/logql/combinations.go 's/const maxCombinations = .*/const maxCombinations = 1 << 20/'

plant 'query columns: a bucket is too long' \
  --test ./internal/query/round TestBatchInOneBucketNeedsNoTimes \
  --edit internal/query/logql/tally.go 's/uint64(greatest+slack-least) < width/uint64(greatest+slack-least) <= width+1e6/'

plant 'query columns: a bucket outlasts the start of the next window' \
  --test ./internal/query/round TestBatchesEqualRows \
  --edit internal/query/logql/grid.go 's/next < b.points {/false {/'

plant 'query columns: an outcome serves a stream with other labels' \
  --test ./internal/query/round TestBatchesEqualRows \
  --edit internal/query/logql/tally.go 's/t.key = appendKey(t.key, "", value)/_ = value/'

plant 'query columns: outcomes grow without limit' \
  --test ./internal/query/round TestOutcomesServeLaterBatchesWithinALimit \
  --edit internal/query/logql/tally.go 's/ && t.bytes+size <= knownBytesMax//'

plant 'query columns: a count by type decompresses' \
  --test ./internal/query/round TestBatchesReadOnlyWhatTheResultNeeds \
  --edit internal/query/logql/projection.go 's/return nil, !p.needsForm(stream, typ)/return nil, false/'

plant 'query columns: a tenant wants all streams' \
  --test ./internal/query/round TestPlan \
  --edit internal/query/logql/needs.go 's/p.tenantPrefix == "" && //'

plant 'query columns: a user with a prefix wants all streams' \
  --test ./internal/query/round TestPlan \
  --edit internal/query/round/batch.go 's/slices.Contains(c.call.Streams.Prefixes, "")/slices.Contains([]int{0}, 0)/'

plant 'query columns: a digest of Rules1 takes batches' \
  --test ./internal/query/round TestPlan \
  --edit internal/query/round/batch.go 's/c.call.Role != Alone && c.program.Rules() == logql.Rules1 || //'

plant 'query columns: a type rules out a record with the level' \
  --test ./internal/query/round TestBatchesEqualRows \
  --edit internal/query/logql/needs.go 's/ && len(p.levelMatchers) == 0//'

plant 'query columns: a digest ignores the stream' \
  --test ./internal/query/round TestNoTwoChangesCancelInADigest \
  --edit internal/query/round/digest.go 's/mix(stream ^ /mix(/'

plant 'query columns: two changes cancel in a digest' \
  --test ./internal/query/round TestNoTwoChangesCancelInADigest \
  --edit internal/query/round/digest.go 's/return mix(h ^ content)/return h + content/'

plant 'query columns: a digest ignores fields' \
  --test ./internal/query/round TestEqualDigestsMeanThatTheMergeHasTheLeadersResult \
  --edit internal/query/round/digest.go 's/ ^ d.hashOf(data) }/ }/'

plant 'query columns: a row without a marker is digested in part' \
  --test ./internal/query/round TestRowWithoutMarkerIsDigestedWhole \
  --edit internal/query/round/digest.go 's/if c.row.Liveness.IsZero() {/if false {/'
