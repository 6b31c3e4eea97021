# shellcheck shell=bash
# Label sets and tenants in selectors.

plant 'labels: a replica does not learn the tenant' \
  --test ./internal/logql TestScripts \
  --edit internal/logql/rules.go 's/url.QueryEscape(p.tenant)/url.QueryEscape("")/'

plant 'labels: a selector on names reaches another tenant' \
  --test ./internal/logql TestScripts \
  --edit internal/logql/selector.go 's/isForeign := p.tenantPrefix != ""/isForeign := false/'

plant 'labels: a stream may claim a namespace outside its group' \
  --test ./internal/format/labelset TestOrdinaryNamesAreNoLabelSets \
  --edit internal/format/labelset/name.go 's/ || !bytes.Equal(group, / || group == nil \&\& !bytes.Equal(group, /'

plant 'labels: an overflow may claim a namespace outside its group' \
  --test ./internal/logql TestScripts \
  --edit internal/format/labelset/overflow.go 's/if bytes.Equal(named, actual) ||/if true ||/'

plant 'labels: a batch ignores the selector on an overflow' \
  --test ./internal/peer/round TestBatchesEqualRows \
  --edit internal/logql/overflow.go 's/mayOverflow := p.program.onLabels/mayOverflow := false/'

plant 'labels: a batch counts a line without its nanoseconds' \
  --test ./internal/peer/round TestBatchesEqualRows \
  --edit internal/logql/tally.go 's/slack = labelset.MaxNanoseconds/slack = 0/'

plant 'labels: a replica reads logfmt by newer rules than its peers' \
  --test ./internal/logql TestScripts \
  --edit internal/logql/parsers.go 's/RefusesEquals = r < Rules3/RefusesEquals = false/'
