# shellcheck shell=bash
# The commands of "dunlin group consume".

plant 'worker command: a file that was partly read counts as read' \
  --test ./cmd/dunlin/internal/batchsink TestUnreadInputIsFatal \
  --edit cmd/dunlin/internal/batchsink/input.go 's/offset == 0 && in.wasRead()/in.wasRead()/'

plant 'worker command: a closed output is an ordinary failure' \
  --test ./cmd/dunlin/internal/batchsink TestAClosedOutputIsFatal \
  --edit cmd/dunlin/internal/batchsink/command.go 's/case s.stdout.closed():/case false:/'

# The worker and the node each keep the letter's first time, so the bug needs both edits.
plant 'real workers: a crash doubles a dead letter' \
  --test ./internal/test/e2e TestWorkerEnds \
  --edit client/consume_deadletter.go 's/if !begun {/if true {/' \
  --edit internal/consumers/group/budget.go 's/case recent >= 0:/case false:/'

plant 'real workers: a cursor stays before a large append' \
  --test ./internal/test/e2e TestWorkerEnds \
  --edit client/tail.go 's/if t.o.Batch != 0 {/if false {/'

plant 'worker command: only the last program of a pipeline counts' \
  --test ./cmd/dunlin/internal/batchsink TestAFailureAnywhereInAScriptFailsTheBatch \
  --edit cmd/dunlin/internal/batchsink/shell.go 's/ "-o", "pipefail",//'

plant 'load: a cancellation drops the lines that were taken' \
  --test ./client TestCanceledLoadSendsWhatItHasTaken \
  --edit client/load_end.go 's/conc.Sleep(later, loadStopTimeout)/conc.Sleep(later, 0)/'
