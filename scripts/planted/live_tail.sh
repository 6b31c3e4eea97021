# shellcheck shell=bash
# Tails with a query: the WebSocket, and dunlin query --follow.

plant 'live tail: a line of the history comes again' \
  --test ./internal/frontend/httpapi TestLiveTailJoinsHistoryAndNewLines \
  --edit internal/frontend/httpapi/livetail/livetail.go 's/s.seen.AddHistory(string(history\[i\].Stream)/s.seen.AddHistory("-"+string(history[i].Stream)/'

plant 'live tail: a cursor names a forbidden stream' \
  --test ./internal/frontend/httpapi/tail TestWatermarksKeepTheirPromise \
  --edit internal/frontend/httpapi/tail/reader_query.go 's/if len(h) == 0 {/if len(h) >= 0 {/'

plant 'live tail: a lost right goes unnoticed' \
  --test ./internal/frontend/httpapi TestLiveTailSaysWhyItEnds \
  --edit internal/frontend/httpapi/loki_tail.go 's/&w.caller, followed.Readable)/\&w.caller, new(engine.Streams))/'

plant 'live tail: the search begins before the past is complete' \
  --test ./internal/frontend/httpapi/tail TestSettledTailWaitsForEarlierAppends \
  --edit internal/frontend/httpapi/tail/settle.go 's/case page.Mark >= at:/case page.Mark >= 0:/'
