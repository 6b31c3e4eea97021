# shellcheck shell=bash
# Replays of dead letters.

plant 'failures: a replayed event rewrites its old letter' \
  --test ./internal/test/sim/life TestGroupReplaysEachLetterOnce \
  --edit internal/consumers/group/budget.go '/DeleteFunc(s.Recent, named)/d'

plant 'failures: a replay ignores its records' \
  --test ./internal/test/sim/life TestWorkersHandleOrDeadLetterEachEvent \
  --edit client/replay_plan.go 's/\[record.Letter\] = true/[record.Letter] = false/'
