# shellcheck shell=bash
# The Go worker of a consumer group: the sizes of its batches, and its dead letters.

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
  --edit client/groupsync/letterkey.go 's/ + stream))/))/'
