# shellcheck shell=bash
# What monitoring must see of shippers, and must not take for clients.

plant 'rejects: an early refusal is counted under no route' \
  --test ./httpapi TestEarlyRefusalsAreCountedUnderTheirRoutes \
  --edit httpapi/metrics.go 's/pattern = a.intendedPattern(r)/_ = r/'

plant 'rejects: a dropped request leaves no trace' \
  --test ./httpapi TestWhatShippersDropIsRecorded \
  --edit httpapi/metrics.go 's/a.recordDroppedRequest(w, r)//'

plant 'rejects: the reader of another tenant is told' \
  --test ./httpapi TestEmptyResultMentionsRefusedLines \
  --edit httpapi/rejects.go 's/!role.May(wholeTenant)/wholeTenant == nil/'

plant 'rejects: new tenants flood the log' \
  --test ./internal/diagnose/rejects TestAFloodOfTenantsIsBounded \
  --edit internal/diagnose/rejects/rejects.go 's/s.first = now/*s = slot{first: now}/'

plant 'rejects: the write of a task counts as a client request' \
  --test ./coordinator TestTasksAreNotCountedAsClients \
  --edit coordinator/write.go 's/w.task = conc.Task(ctx)/_ = conc.Task(ctx)/'
