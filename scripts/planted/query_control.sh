# shellcheck shell=bash
# Stopping queries, paging over equal times, and the files of queries.

plant 'query control: a query runs on without its right' \
  --test ./internal/frontend/httpapi TestQueriesEndSoonAfterTheirRight \
  --edit internal/frontend/httpapi/search_rights.go 's/= time.Second$/= time.Hour/'

plant 'query control: both halves of an instant have one id' \
  --test ./internal/query TestAnyWidthDividesTheSpan \
  --edit internal/query/instant.go 's/rank(id)+1/rank(id)/'
