# shellcheck shell=bash
# What a warning may reveal.

plant 'results: the sample for a warning ignores rights' \
  --test ./internal/frontend/httpapi TestLokiRequests \
  --edit internal/frontend/httpapi/search_warnings.go 's/request.Progress = nil/request.Progress, request.Readable = nil, nil/'
