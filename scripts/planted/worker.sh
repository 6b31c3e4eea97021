# shellcheck shell=bash
# The Go worker of a consumer group: the sizes of its batches, and its dead letters.

plant 'worker: a timeout does not halve the batch' \
  --test ./client TestConsumeHalvesAfterATimeout \
  --edit internal/consumers/batching/batching.go 's|s.limit = events / 2|s.limit = events|'

plant 'worker: the batch grows before the event that hangs' \
  --test ./internal/consumers/batching TestBatchVectors \
  --edit internal/consumers/batching/batching.go 's/if s.suspects > 0 {/if s.splitting \&\& s.suspects > 0 {/'

plant 'worker: a smaller batch does not end at a cursor' \
  --test ./client TestConsumeNamesABadEventAndStaysThere \
  --edit client/consume_batch.go 's/if stepped && size < len(events) {/if false {/'

plant 'worker: the next owner gives a dead letter a new time' \
  --test ./client TestDeadLetterIsStoredOnceAfterACrash \
  --edit client/consume_deadletter.go 's/if !begun {/if true {/'

plant 'worker: a dead letter is appended before its time is committed' \
  --test ./client TestDeadLetterIsStoredOnceAfterACrash \
  --edit client/consume_deadletter.go 's/letter, err := r.commitLetter(ctx, letter)/var err error/'

plant 'worker: dead letters of two streams share an id' \
  --test ./client TestIDVectors \
  --edit client/deadletter.go 's/ + ev.Stream))/))/'

plant 'worker: a new owner forgets the dead letters in a row' \
  --test ./client TestAnOutageDoesNotDrainTheBacklog \
  --edit client/consume_part.go 's/, DeadLetters: grant.DeadLetters//'

plant 'worker: a failure at a stop blames the event' \
  --test ./client TestAFailureAtAStopIsNoBadEvent \
  --edit client/consume_batch.go 's/ || r.wanted.Err() != nil {/ {/'
