# shellcheck shell=bash
# The later write wins (ADR 99).

plant 'a superseded write is not stamped again' \
  --test ./coordinator TestLaterWriteWinsWhateverTheClocks \
  --edit coordinator/write.go 's/^\tw.overtake(ctx)$//'

plant "a node raises the client's timestamp" \
  --test ./coordinator TestWhichRowsAreStampedAgain \
  --edit coordinator/restamp.go 's/if w.clientStamped {/if false {/'

plant 'a replica forgets its newest timestamp at a restart' \
  --test ./internal/replica TestNewerRowIsNamedAfterARestart \
  --edit internal/replica/order.go 's/^\t\tc.bounds.Store(b)$//'

plant 'a TTL starts by a clock that is behind' \
  --test ./coordinator TestTTLDoesNotStartInThePast \
  --edit internal/replica/order.go 's/if behind <= max(.*) {/if true {/'
