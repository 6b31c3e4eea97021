# shellcheck shell=bash
# What a node does about a disk that fills, before it gives up an undo.

plant 'shortage: a passing shortage ends the undo' \
  --test ./internal/test/sim TestRemovalOnAFullDisk \
  --edit internal/node/undo/shortage.go 's/lastingAfter = time.Minute/lastingAfter = time.Second/'

plant 'shortage: tables give way that cannot cure it' \
  --test ./internal/node/undo TestWhenTablesGiveWay \
  --edit internal/node/undo/shortage.go 's/if sum < enough {/if false {/'

plant 'shortage: all tables give way to a snapshot' \
  --test ./internal/node/undo TestWhenTablesGiveWay \
  --edit internal/node/undo/shortage.go 's/ || s.reliefFailed() {/ {/'
