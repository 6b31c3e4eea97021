# shellcheck shell=bash
# Lists of pushed labels.

plant 'labels: the cache ignores rights' \
  --test ./internal/frontend/httpapi TestOnlyExpensiveListsAreCached \
  --edit internal/frontend/httpapi/describe/cache.go 's/readable != nil {/readable != nil \&\& false {/'
