# shellcheck shell=bash
# The rules by which a search takes sealed events by columns. See scripts/planted.sh.

plant 'column scan: an unsealed row overwrites nothing' \
  --test ./storage/internal/runs TestColumnScanEqualsWalk \
  --edit storage/internal/runs/columns_unsealed.go 's/s.census.noteUnsealed(suffix)//'

plant 'column scan: a row with a tombstone is plain' \
  --test ./storage/internal/runs TestColumnScanEqualsWalk \
  --edit storage/internal/runs/pack/columns_cells.go 's/&^(cellOwnTime|/\&^(cellTombstone|cellOwnExpiry|cellOwnTime|/'

plant 'column scan: a row of a pack expires a second late' \
  --test ./storage/internal/runs TestColumnScanEqualsWalk \
  --edit storage/internal/runs/pack/columns_cells.go 's/) <= now {/) < now {/'

plant 'column scan: a deleted stream is counted' \
  --test ./storage/internal/runs TestColumnScanEqualsWalk \
  --edit storage/internal/runs/columns_rules.go 's/if !head.Deletion.IsZero() {/if false {/'

plant 'column scan: a range tombstone covers nothing' \
  --test ./storage/internal/runs TestColumnScanEqualsWalk \
  --edit storage/internal/runs/columns_rules.go 's/covered = covered.join(times)/_ = times/'

plant 'column scan: recent rows are in batches' \
  --test ./storage/internal/runs TestColumnScanEqualsWalk \
  --edit storage/internal/runs/columns_pack.go 's/ || sel.latest() >= s.RecentFrom//'

plant 'column scan: unwanted streams are in batches' \
  --test ./storage/internal/runs TestColumnScanEqualsWalk \
  --edit storage/internal/runs/columns_pack.go 's/return !wanted/return false \&\& !wanted/'

plant 'column scan: the synopsis of another pack is believed' \
  --test ./storage/internal/runs TestWrongSynopsesCostOnlyTime \
  --edit storage/internal/runs/columns_selection.go 's/ || packHash(encoded) != c.reader.PackHash()//'

plant 'column scan: a masked span is read' \
  --test ./storage/internal/runs TestMaskedRunsAreWalked \
  --edit storage/internal/runs/columns.go 's/c.source.masks.Load() != nil/false/'

plant 'column scan: headers that were not read delete nothing' \
  --test ./storage/internal/runs TestManyTombstonesInALeaf \
  --edit storage/internal/runs/columns_shadows.go 's/^\tif f.unknown {/\tif false {/'
