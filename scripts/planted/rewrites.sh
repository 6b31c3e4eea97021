# shellcheck shell=bash
# Clients and erasures, beside a node whose clock is behind.

plant 'rewrites: go takes a superseded write for a success' \
  --test ./client TestRewriteVectors \
  --edit client/rewrite.go 's/r.superseded == 0 ||/r.superseded >= 0 ||/'

plant "rewrites: python's session follows a timestamp far ahead" \
  --vectors \
  --edit sdk/python/src/dunlindb/_session.py 's/if not request.rewritten_by_node:/if True:/'

plant "rewrites: an erasure takes one node's clock" \
  --test ./internal/test/sim TestEraseThroughResumedNode \
  --edit client/erase.go 's/postErasure(ctx, "begin"/postErasure(ctx, "unknown"/'

plant 'rewrites: an erasure overlooks events that are ahead of the clocks' \
  --test ./internal/test/sim TestEraseCoversEventsAheadOfTheClocks \
  --edit internal/query/survey/begin.go 's/at := max(clock, hlc.Timestamp(newest.Timestamp))/at := clock/'
