# shellcheck shell=bash
# Queries, LogQL and Loki's API.

plant 'query engine: digests are not compared' \
  --test ./internal/query TestQueriesEqualTheModel \
  --edit internal/peer/round/reconcile.go 's/return f.Digest != leader.Digest/return false/'

plant 'query engine: an event that one replica lists is taken' \
  --test ./internal/query TestQueriesEqualTheModel \
  --edit internal/peer/round/reconcile.go 's/alike == len(replies)/alike > 0/'

plant 'query engine: a merge ignores partition headers' \
  --test ./internal/query TestQueriesEqualTheModel \
  --edit internal/peer/round/reconcile.go '/merged.Shadow = max/d'

plant 'query engine: a repeated round counts later events twice' \
  --test ./internal/query TestQueriesEqualTheModel \
  --edit internal/query/task.go 's/covered.Until, later.From = r.End, r.End/later.From = r.End/'

plant 'query engine: an escape hides a word' \
  --test ./internal/query TestQueriesEqualTheModel \
  --edit internal/format/words/spelling.go 's/, r < 0x80 && IsCharacter(byte(r)):/:/'

plant 'query engine: replicas ignore rights' \
  --test ./internal/query TestQueriesEqualTheModel \
  --edit internal/peer/round/collector.go 's/c.call.Streams.Has(stream) && //'

plant 'query engine: a damaged replica counts' \
  --test ./internal/query TestQueryGoesAroundDamage \
  --edit internal/replica/query.go 's/case !reply.Damaged.Empty():/case false:/'

plant 'loki: a grant on a name lists its prefix' \
  --test ./internal/frontend/httpapi TestLokiRequests \
  --edit internal/frontend/httpapi/describe/names.go 's/ || string(page.Partitions\[0\].Name) != name {/ {/'

plant 'loki: a query outlasts its grant' \
  --test ./internal/frontend/httpapi TestQueryLosesItsRight \
  --edit internal/frontend/httpapi/search.go 's/s.w.caller, s.options.Readable)/s.w.caller, new(engine.Streams))/'

plant 'loki: a query ignores rights' \
  --life 1 'outside the range|points without events|and the model| of .* has "' \
  --edit internal/frontend/httpapi/search.go 's/^\ts.options.Readable, err = /\t_, err = /' \
  --edit internal/frontend/httpapi/search_rights.go 's/caller, s.options.Readable)/caller, new(engine.Streams))/' \
  --edit internal/frontend/httpapi/search.go 's/s.w.caller, s.options.Readable)/s.w.caller, new(engine.Streams))/'

plant 'loki: a page skips the events of its last time' \
  --life 2 'is missing at|twice|out of order' \
  --edit internal/query/loki/parameters.go 's/{ID: id, Stream/{ID: event.LastID(id.Time()), Stream/'
