# shellcheck shell=bash
# Damaged files.

plant 'damage: a block takes the rows of other runs along' \
  --test ./internal/test/sim TestSoleReplicaWaitsForItsOperator \
  --edit internal/replica/quarantine/stages.go 's|if g.Damage == nil { // release 0.3|if true { // release 0.3|'

plant 'damage: rows whose tombstones were lost are not checked' \
  --test ./internal/test/sim TestLostRowTombstone \
  --edit internal/replica/quarantine/stages.go 's/= storage.Doubted, true$/= storage.Dropped, false/'

plant 'manifest: any invalid last record counts as torn' \
  --test ./storage TestDamagedManifestIsRefused \
  --edit storage/manifestcheck.go 's/!m.looksTorn(at) || //'

plant 'manifest: a later record proves no sync' \
  --test ./storage TestDamageInManifests \
  --edit storage/manifestcheck.go 's/ || m.recordBeginsAfter(at)//'

plant 'a damaged file that cannot be read passes for deleted rows' \
  --test ./storage TestDamagedFileIsRemovedOnlyIfAllItsRowsAreDeleted \
  --edit storage/internal/runs/salvage.go 's/return key != nil || err != nil/return key != nil \&\& err == nil/'
