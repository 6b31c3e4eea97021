# shellcheck shell=bash
# The record of what shippers have lost, and who may see it.

plant 'rejects: a dropped request leaves no trace' \
  --test ./httpapi TestWhatShippersDropIsRecorded \
  --edit httpapi/metrics.go 's/a.recordDroppedRequest(w, r)//'

plant 'rejects: the reader of another tenant is told' \
  --test ./httpapi TestEmptyResultMentionsRefusedLines \
  --edit httpapi/rejects.go 's/!role.May(wholeTenant)/wholeTenant == nil/'
