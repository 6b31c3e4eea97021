# shellcheck shell=bash
plant 'merge: a full disk takes the table that is being merged' \
  --test ./internal/test/sim TestMergeNeedsRoomAndHoldsItsTables \
  --edit internal/node/undo/merge.go 's/\.Then(l\.Hold())//'
plant 'merge: a held table gives way to the limits of the schema' \
  --test ./internal/model/schema TestMergeHoldsItsTables \
  --edit internal/model/schema/offline.go 's/held := s.Held()/var held []uint32/'
