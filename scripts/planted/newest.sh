# shellcheck shell=bash
# The newest events first, and the lanes of a query.

plant 'newest first: the search ends after the first slice' \
  --test ./internal/query TestNewestPageReadsLittle \
  --edit internal/query/logs.go 's/err != nil || !more {/err != nil || more || !more {/'
