# shellcheck shell=bash
# Writes, reads and their quorums.

plant 'no fsync' \
  --sim 'no acknowledged write is lost' \
  --edit storage/committer.go 's/return e.rows.ApplyNoSyncWait(b, pebble.Sync)/return e.rows.Apply(b, pebble.NoSync)/' \
  --edit storage/committer.go 's/err := b.SyncWait()/var err error/'

plant 'acknowledged before it is applied' \
  --sim 'no acknowledged write is lost' \
  --edit internal/replica/apply.go 's/^\ta.pending.Store(int32(len(a.parts)))/\ta.group.Entries = append([]byte(nil), a.group.Entries...)\n\ta.sink.Done(a.tag, wire.Verdict{})\n\ta.sink = deaf{}\n&/' \
  --edit internal/replica/apply.go "\$a type deaf struct{}" \
  --edit internal/replica/apply.go "\$a func (deaf) Done(uint32, wire.Verdict) {}"

plant 'equal timestamps: the first to arrive wins' \
  --sim 'replicas become equal by themselves|merged reads converge|quorum reads never go back|no acknowledged write is lost' \
  --edit internal/model/record/merge.go 's/^\tif c.Timestamp != o.Timestamp {/\tif true {/'

plant 'a local majority is one replica' \
  --test ./internal/test/sim TestTwoDatacenters \
  --edit internal/peer/quorum/level.go 's/l.Need(replicas)/l.Need(1)/'

plant 'each_quorum is content with one datacenter' \
  --test ./internal/test/sim TestTwoDatacenters \
  --edit internal/peer/quorum/level.go 's/range factors {/range factors[:1] {/'

plant 'hints that count are not synced' \
  --test ./internal/test/sim TestCountedHintsSurviveACrash \
  --edit storage/hints.go 's/WriteOptions{Sync: sync}/WriteOptions{Sync: false}/'

plant 'what a node knows of itself is not synced' \
  --test ./storage TestCrashLosesNothingAcknowledged \
  --edit storage/meta.go 's/batch.Commit(pebble.Sync)/batch.Commit(pebble.NoSync)/'

plant 'wide: old hints share a delivery with new writes' \
  --test ./coordinator TestOldHintsFenceNoOtherWrite \
  --edit coordinator/again.go '/w.terms.oldBorn = /d'

plant "wide: a bundle has its last group's catalog version" \
  --test ./coordinator TestANodeGetsOneRequest \
  --edit coordinator/bundle.go 's/max(u.request.Version, g.wire.Version)/g.wire.Version/'

plant 'wide: a stale range fails its whole bundle' \
  --test ./coordinator TestAStaleRangeFailsAlone \
  --edit coordinator/bundle.go 's/len(u.parts) > 1$/len(u.parts) < 0/'

plant 'wide: a bundle has its latest ingest time' \
  --test ./coordinator TestABundleHasItsEarliestIngestTime \
  --edit coordinator/bundle.go 's/place < u.request.Place/place > u.request.Place/'

plant 'the acknowledgements of the next replicas are not required' \
  --test ./internal/peer/quorum TestEverySetCounts \
  --edit internal/peer/quorum/sets.go 's/^\tfor i := range s {/\tfor i := range s[:1] {/'

plant 'fan-out: a repair counts on a responder that the quorum can spare' \
  --test ./coordinator/internal/fanout TestRespondersWhileMoving \
  --edit coordinator/internal/fanout/fanout.go 's/all = s.Quorum.Fewest(s.tracker.Acks, 0)/all = s.tracker.Acks/'

plant 'silent: a write gives up a replica that it needs' \
  --test ./coordinator TestWriteRetriesWithoutASilentReplica \
  --edit coordinator/retry.go 's/!g.tracker.RetrySuffices() || //'
