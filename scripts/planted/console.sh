# shellcheck shell=bash
# What the console needs of the query routes.

plant 'console: align=0 still moves the points of a query on labels' \
  --test ./internal/query/loki TestAClientCanKeepItsPointsOnLabels \
  --edit internal/query/loki/request.go 's/!q.OwnPoints && //'

plant 'console: events have parsed labels that no client has asked for' \
  --test ./internal/query/loki TestLinesHaveParsedLabelsOnRequest \
  --edit internal/query/loki/encode.go 's/if q.Parsed {/if true {/'
