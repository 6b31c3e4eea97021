# shellcheck shell=bash
# dunlin bench: a load that pushes real data out under a size limit.

plant 'bench: a fast load passes the limit between two checks' \
  --test ./internal/bench/headroom TestLoadsUnderLimits \
  --edit internal/bench/headroom/guard.go 's/if g.written.Add(cost) <= a.bytes {/if g.written.Add(cost) > 0 {/'

plant 'bench: the disk of a silent member is forgotten' \
  --test ./internal/bench/headroom TestLoadsUnderLimits \
  --edit internal/bench/headroom/room.go 's/next\[m.ID\] = d\[m.ID\]/next[m.ID] = measurement{}/'
