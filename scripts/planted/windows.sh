# shellcheck shell=bash
# Narrow time windows.

plant 'windows: reads trust an index that is being rebuilt' \
  --test ./internal/replica TestReadsDistrustAnIncompleteIndex \
  --edit internal/replica/directory/lookup.go 's/d.complete.Load() && //'

plant 'windows: reads trust an index that was rebuilt beside damage' \
  --test ./internal/replica TestIndexIsVerifiedAfterDamageHasPassed \
  --edit internal/replica/directory/lookup.go 's/d.verified.Load() && //'

plant 'windows: the index leaves out the oldest window of a read' \
  --test ./internal/replica TestReadsSkipEmptyWindows \
  --edit internal/replica/directory/lookup.go 's/append(oldest.Append(nil), 0)/oldest.Append(nil)/'

plant 'windows: a restore shortens a period that has too many windows' \
  --test ./internal/backup/target TestAnotherWidthShortensNoPeriod \
  --edit internal/backup/protocol/width.go 's/return 0$/return min(period, (schema.WindowsMax-1)*width)/'

plant 'windows: a tail resumes at a window of another width' \
  --test ./internal/test/sim TestRestoreIntoAnotherWidth \
  --edit coordinator/changes.go 's/if s.mayHaveOtherWidth(&k)/if false/'
