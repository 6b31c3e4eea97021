# shellcheck shell=bash
# The description of the HTTP API, and Idempotency-Key.

plant 'idempotency: two users share their keys' \
  --test ./internal/frontend/httpapi TestAnIdempotencyKeyMergesOnlyRepeatedRequests \
  --edit internal/frontend/httpapi/idempotency.go 's/len(w.caller.Name), w.caller.Name, key/0, "", key/'

plant 'idempotency: a retry at the time of the last event is not recognised' \
  --test ./internal/frontend/httpapi TestAnIdempotencyKeyAtTheTimeOfTheLastEvent \
  --edit internal/frontend/httpapi/append_if.go 's/if c.raiseKeyedIDs() {/if false {/'

plant 'life and idempotency: a retry is stored twice' \
  --life 34 'has the id|twice' \
  --edit internal/frontend/httpapi/append.go 's/lines = rows.NewLines(key)/lines = nil/'
