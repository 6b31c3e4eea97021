# shellcheck shell=bash
# Point reads that run inline, and that decode a part of a pack.

plant 'inline: reads start beside one that is overdue' \
  --test ./coordinator TestReadsAreHedgedWhileAnInlineReadIsOverdue \
  --edit internal/conc/watchdog/watchdog.go 's/if overdue || /if overdue \&\& false || /'

plant 'inline: a slow disk is never hedged' \
  --test ./coordinator TestReadsOfASlowDiskAreHedged \
  --edit internal/conc/watchdog/watchdog.go 's/ || w.spent > lateBurst//'

plant 'inline: any number of reads can be stuck' \
  --test ./coordinator TestInlineReadsOfADiskThatHangs \
  --edit internal/conc/watchdog/watchdog.go 's/ || w.count >= w.limit//'

plant 'inline: the watchdog forgets a call that is younger than its timer' \
  --test ./internal/conc/watchdog TestStuckCallsAreTakenOver \
  --edit internal/conc/watchdog/watchdog.go '/time.AfterFunc(time.Until(due), w.check)/d'

plant 'inline: a stuck statement ends its job again' \
  --test ./cql TestAStatementThatIsTakenOverHoldsNothing \
  --edit cql/job.go '/^\tj.takenOver = true$/d'

plant 'inline: a stuck statement keeps its permits' \
  --test ./cql TestAStatementThatIsTakenOverHoldsNothing \
  --edit cql/job.go 's/heir.session.Standby = nil/heir.session.Standby, heir.permits = nil, 0/'

plant 'inline: one row is sought without the text of earlier groups' \
  --test ./storage/internal/runs/pack TestOneValueIsValue \
  --edit storage/internal/runs/pack/table_reader.go 's/locateStrings(needed, /locateStrings(needed[len(needed)-1:], /'

plant 'inline: late reads raise the hedge delay' \
  --test ./coordinator TestReadsOfASlowDiskAreHedged \
  --edit coordinator/driver.go 's/case inline && c.latency > d.delay:/case inline \&\& false:/'
