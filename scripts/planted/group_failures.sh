# shellcheck shell=bash
# Budgets of dead letters, events that kill a worker, and replays.

plant 'failures: a success renews the budget' \
  --test ./internal/consumers/group TestStoriesOfFailures \
  --edit internal/consumers/group/budget.go 's/case p.spent() >=/case p.DeadLetters.InARow >=/'

plant 'failures: time ends a hold' \
  --test ./internal/consumers/group TestStoriesOfFailures \
  --edit internal/consumers/group/budget.go 's/case p.hasPassed(p.Hold.At):/case now.After(p.Hold.At):/'

plant 'failures: a stop counts as a crash' \
  --test ./internal/consumers/group TestStoriesOfFailures \
  --edit internal/consumers/group/crash.go 's/!owner.Stopping/owner.Seq > 0/'

plant 'failures: a lost lease counts as a crash' \
  --test ./internal/test/sim/life TestGroupParksNothingForLostLeases \
  --edit internal/consumers/group/sync.go '/p.retractCrash(c.Token)/d'

plant 'failures: a suspect runs beside other handlers' \
  --test ./internal/test/sim/life TestGroupFindsTheEventThatKillsItsWorker \
  --edit client/consume_batch.go 's/!r.takeAllTurns()/!r.takeTurn()/'

plant 'failures: a replayed event rewrites its old letter' \
  --test ./internal/test/sim/life TestGroupReplaysEachLetterOnce \
  --edit internal/consumers/group/budget.go '/DeleteFunc(s.Recent, named)/d'

plant 'failures: a replay ignores its records' \
  --test ./internal/test/sim/life TestWorkersHandleOrDeadLetterEachEvent \
  --edit client/replay_plan.go 's/\[record.Letter\] = true/[record.Letter] = false/'
