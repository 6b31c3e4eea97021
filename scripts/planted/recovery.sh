# shellcheck shell=bash
# What a recovery and a node restore suspend, count and advise.

plant 'recovery: the new schema is dropped' \
  --test ./internal/test/sim TestRecoverySuspendsRetention \
  --edit internal/cluster/catalog/recover.go 's/cur.doc.Precede(&d, cur.hash)/&; d.Schema = cur.doc.Schema/'

plant 'recovery: an old stamp is encoded' \
  --test ./internal/cluster/document TestEncodeRefusesAnOldStamp \
  --edit internal/cluster/document/parts.go 's/if known && t.ChangedAt != version/if false/'

plant 'recovery: an equal stamp hides a change' \
  --test ./internal/cluster/document TestEncodeKeepsASecondChangeOfOneVersion \
  --edit internal/cluster/document/parts.go 's/table.Equal(t)/table.ChangedAt == t.ChangedAt/'

plant 'recovery: periods stay in force' \
  --test ./internal/test/sim TestRecoverySuspendsRetention \
  --edit internal/cluster/document/change.go 's/WithRetentionSuspended/WithStreamRulesSuspended/'

plant 'recovery: a node restore keeps retention' \
  --test ./internal/test/sim TestNodeRestoreSuspendsRetention \
  --edit internal/cluster/catalog/restore.go '/WithRetentionSuspended/d'

plant 'recovery: any ALTER TABLE ends a suspension' \
  --test ./internal/test/sim TestNodeRestoreSuspendsRetention \
  --edit internal/frontend/cql/define/alter.go 's/if !t.RetentionSuspended()/if true/'

plant 'recovery: a suspended cutoff moves back' \
  --test ./internal/model/schema TestSuspendedPeriodHoldsItsCutoff \
  --edit internal/model/schema/reopen.go 's/ && !t.RetentionSuspended()//'

plant 'recovery: the loss is not recorded' \
  --test ./internal/cluster/document TestRecoveryRecordsWhatItsPlanCounts \
  --edit internal/cluster/document/change.go 's/err := d.recordLoss(r)/var err error/'

plant 'recovery: an ended undo window stays ended' \
  --test ./internal/test/sim TestUndoWindowsBeginAgain \
  --edit internal/cluster/document/change.go '/WithUndoSuspended/d'
