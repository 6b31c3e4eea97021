# shellcheck shell=bash
# What a node does about a disk that fills, before it gives up an undo.

plant 'shortage: a passing shortage ends the undo' \
  --test ./internal/test/sim TestRemovalOnAFullDisk \
  --edit node/internal/undo/shortage.go 's/lastingAfter = time.Minute/lastingAfter = time.Second/'

plant 'shortage: tables give way that cannot cure it' \
  --test ./node/internal/undo TestWhenTablesGiveWay \
  --edit node/internal/undo/shortage.go 's/if sum < enough {/if false {/'

plant 'shortage: all tables give way to a snapshot' \
  --test ./node/internal/undo TestWhenTablesGiveWay \
  --edit node/internal/undo/shortage.go 's/ || s.reliefFailed() {/ {/'
