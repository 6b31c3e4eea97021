# shellcheck shell=bash
# Bugs of tails and workers, which the life simulation's checks must find on a real cluster.

plant 'consumers: a reader that falls off the log reads its slice again' \
  --test ./internal/test/sim/life TestSlowTailGetsEachEventOfABurstOnce \
  --edit internal/frontend/httpapi/tail/reader_shared.go 's/^\t\tranges = token.Set{}$/&\n\t\tfor i := range d.cursor.Spans { d.cursor.Spans[i].Half = nil }/'

plant 'consumers: an ordinary hint gets a new ingest time' \
  --test ./internal/test/sim/life TestWorkersHandleOrDeadLetterEachEvent \
  --edit hinted/replay.go 's/if q.id.class == Counted {/if true {/'

plant 'consumers: an event that is too large for its dead letter is dropped' \
  --test ./internal/test/sim/life TestWorkersHandleOrDeadLetterEachEvent \
  --edit client/deadletter.go 's/return put(0, deadLetterType, d.encode(&withoutData))/return nil/'

plant 'consumers: an event that replicas get behind a watermark is never delivered' \
  --life 4 'has never got event' --fault 'pause machines' \
  --edit internal/replica/apply.go 's/if a.group.Place == 0 || p.tooLate {/if false {/'

plant 'consumers: a cursor stays where it is when its events come back' \
  --life 4 'has never got event' --fault 'cut a node off' \
  --edit internal/consumers/cursor/history.go 's/return slices.Min(times), true/return slices.Min(times), false/'
