# shellcheck shell=bash
# Lists of pushed labels.

plant 'labels: the cache ignores rights' \
  --test ./httpapi TestOnlyExpensiveListsAreCached \
  --edit httpapi/internal/describe/cache.go 's/readable != nil {/readable != nil \&\& false {/'
