# shellcheck shell=bash
# The commands of "dunlin group consume".

plant 'worker command: its pipeline outlives a killed worker' \
  --test ./cmd/dunlin/internal/batchsink TestAKilledWorkerKillsThePipeline \
  --edit cmd/dunlin/internal/batchsink/process_linux.go 's/F_SETOWN, -group)/F_SETOWN, group)/'

plant 'worker command: its end kills what it has left behind' \
  --test ./cmd/dunlin/internal/batchsink TestAProcessThatIsLeftBehindLivesOn \
  --edit cmd/dunlin/internal/batchsink/process_linux.go '/defer killOnClose(0, r, w)/d'

plant 'worker command: it gets as much of a batch as fits into a pipe' \
  --test ./cmd/dunlin/internal/batchsink TestACommandGetsItsWholeBatch \
  --edit cmd/dunlin/internal/batchsink/input.go 's/writeNow(w, batch) == len(batch)/writeNow(w, batch) > 0/'

plant 'worker command: a file that was partly read counts as read' \
  --test ./cmd/dunlin/internal/batchsink TestUnreadInputIsFatal \
  --edit cmd/dunlin/internal/batchsink/input.go 's/offset == 0 && in.wasRead()/in.wasRead()/'

plant 'worker command: a fatal failure counts against the event' \
  --test ./cmd/dunlin/internal/batchsink TestWhoseFaultAFailureIs \
  --edit cmd/dunlin/internal/batchsink/sink.go '/^\ts.stop()$/d'

plant 'worker command: a closed output is an ordinary failure' \
  --test ./cmd/dunlin/internal/batchsink TestAClosedOutputIsFatal \
  --edit cmd/dunlin/internal/batchsink/command.go 's/case s.stdout.closed():/case false:/'

plant 'worker command: the output of parallel commands mixes' \
  --test ./cmd/dunlin/internal/batchsink TestParallelOutputIsNotTorn \
  --edit cmd/dunlin/internal/batchsink/command.go 's/hold = heldOutputMax/hold = 0/'

# The worker and the node each keep the letter's first time, so the bug needs both edits.
plant 'real workers: a crash doubles a dead letter' \
  --test ./internal/test/e2e TestWorkerEnds \
  --edit client/consume_deadletter.go 's/if !begun {/if true {/' \
  --edit internal/consumers/group/budget.go 's/case recent >= 0:/case false:/'

plant 'real workers: a cursor stays before a large append' \
  --test ./internal/test/e2e TestWorkerEnds \
  --edit client/tail.go 's/if t.o.Batch != 0 {/if false {/'
