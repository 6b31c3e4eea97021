# shellcheck shell=bash
# The short ways through the encoding of rows, and through packing them.

plant 'rows: a number takes bits of the bytes after it' \
  --test ./internal/model/record TestTakeUvarintIsTheStandardOne \
  --edit internal/model/record/entry.go 's/v &= ends ^ (ends - 1)/v \&= ends<<1 - 1 | ends<<1/'

plant 'rows: the cells of one column count as canonical in any order' \
  --test ./internal/model/record TestCellsOfOneColumnAreChecked \
  --edit internal/model/record/merge.go 's/r.Cells\[i-1\].Column < c.Column /r.Cells[i-1].Column <= c.Column /'

plant 'rows: a seal gives each row the ingest time of the first in its pack' \
  --test ./storage/internal/runs TestMergesGiveTheRowsOfThePlainMerge \
  --edit storage/internal/runs/pack/writer.go 's/return w.rows\[len(w.rows)-1\].latest/return w.rows[0].latest/'
