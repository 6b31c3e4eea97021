# shellcheck shell=bash
# Counts from columns, and their digests.

plant 'query columns: an outcome serves a stream with other labels' \
  --test ./internal/peer/round TestBatchesEqualRows \
  --edit internal/logql/tally.go 's/t.key = appendKey(t.key, "", value)/_ = value/'

plant 'query columns: a tenant wants all streams' \
  --test ./internal/peer/round TestPlan \
  --edit internal/logql/needs.go 's/p.tenantPrefix == "" && //'

plant 'query columns: a user with a prefix wants all streams' \
  --test ./internal/peer/round TestPlan \
  --edit internal/peer/round/batch.go 's/slices.Contains(c.call.Streams.Prefixes, "")/slices.Contains([]int{0}, 0)/'

plant 'query columns: a digest ignores the stream' \
  --test ./internal/peer/round TestNoTwoChangesCancelInADigest \
  --edit internal/peer/round/digest.go 's/mix(stream ^ /mix(/'

plant 'query columns: two changes cancel in a digest' \
  --test ./internal/peer/round TestNoTwoChangesCancelInADigest \
  --edit internal/peer/round/digest.go 's/return mix(h ^ content)/return h + content/'

plant 'query columns: a digest ignores fields' \
  --test ./internal/peer/round TestEqualDigestsMeanThatTheMergeHasTheLeadersResult \
  --edit internal/peer/round/digest.go 's/ ^ d.hashOf(data) }/ }/'

plant 'query columns: a row without a marker is digested in part' \
  --test ./internal/peer/round TestRowWithoutMarkerIsDigestedWhole \
  --edit internal/peer/round/digest.go 's/if c.row.Liveness.IsZero() {/if false {/'
