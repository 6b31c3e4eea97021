# shellcheck shell=bash
# Scans and secondary indexes.

plant 'scans: digests leave out rows that may not pass' \
  --test ./coordinator TestScansAndReadsAgainstModel \
  --edit internal/peer/sieve/sieve.go 's/s.digester.AddDecoded(.*/if s.row.LiveAt(shadow, s.q.Now) \&\& !s.filter.ofRows() { & }/'

plant 'scans: a merge goes beyond the shortest answer' \
  --test ./coordinator TestScansAndReadsAgainstModel \
  --edit internal/peer/sieve/merge.go 's/Compare(&f.End, m.until) < 0/Compare(\&f.End, m.until) > 0/'

plant 'scans: the next page forgets that no row has come' \
  --test ./coordinator TestScansAndReadsAgainstModel \
  --edit coordinator/scanner.go 's/Bare: after.Bare/Bare: false/'

plant 'indexes: a replica is silent about a row that no longer matches' \
  --test ./coordinator TestIndexedScanOfReplicasThatDiffer \
  --edit internal/peer/sieve/sieve.go 's/if !q.Raw || s.selector != nil {/if true {/' \
  --edit internal/peer/sieve/sieve.go 's/if !s.row.HiddenBy(shadow) {/if ok, _ := s.filter.passes(ctx, suffix, \&s.row); ok {/'

plant 'indexes: only the candidates of one replica are read' \
  --test ./coordinator TestIndexedScanOfReplicasThatDiffer \
  --edit internal/peer/sieve/union.go 's/m.sources\[i\].Entries = Read(f.ScanPart)/if i == 0 { & }/'

plant 'indexes: replicas intersect the conditions' \
  --test ./coordinator TestIndexedScanOfReplicasThatDiffer \
  --edit internal/peer/sieve/sieve.go 's/newFilter(t, q.Filter\[:q.Indexed\])/newFilter(t, q.Filter)/'

plant 'indexes: the union goes beyond the shortest list' \
  --test ./coordinator TestIndexedScanOfReplicasThatDiffer \
  --edit internal/peer/sieve/union.go 's/Compare(&f.End, u.until) < 0/Compare(\&f.End, u.until) > 0/'

plant 'indexes: the committer removes an entry unchecked' \
  --test ./internal/replica TestEntryOfARewrittenValueStays \
  --edit internal/replica/index/clean.go 's/if checker.isStale(s.env.Engine, e, b.Insert) {/if checker.isStale(s.env.Engine, e, b.Insert) || true {/'

plant 'indexes: one that has lost entries stays built' \
  --test ./internal/replica TestDamagedIndexIsBuiltAgain \
  --edit internal/replica/quarantine/stages.go 's/q.env.InvalidateIndexes(ctx, g.Span)/nil/'
