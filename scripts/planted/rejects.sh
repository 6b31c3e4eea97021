# shellcheck shell=bash
# The record of what shippers have lost, and who may see it.

plant 'rejects: a dropped request leaves no trace' \
  --test ./internal/frontend/httpapi TestWhatShippersDropIsRecorded \
  --edit internal/frontend/httpapi/metrics.go 's/a.recordDroppedRequest(w, r)//'

plant 'rejects: the reader of another tenant is told' \
  --test ./internal/frontend/httpapi TestEmptyResultMentionsRefusedLines \
  --edit internal/frontend/httpapi/rejects.go 's/!role.May(wholeTenant)/wholeTenant == nil/'
