# shellcheck shell=bash
# Acknowledged writes reach their replicas, and keep their order.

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
  --edit internal/quorum/level.go 's/l.Need(replicas)/l.Need(1)/'

plant 'hints that count are not synced' \
  --test ./internal/test/sim TestCountedHintsSurviveACrash \
  --edit storage/hints.go 's/WriteOptions{Sync: sync}/WriteOptions{Sync: false}/'

plant 'the acknowledgements of the next replicas are not required' \
  --test ./internal/quorum TestEverySetCounts \
  --edit internal/quorum/sets.go 's/^\tfor i := range s {/\tfor i := range s[:1] {/'

plant 'reads ask new replicas before these are complete' \
  --sim-layout 'no acknowledged write is lost|nothing deleted or expired comes back' \
  --edit internal/cluster/rebalance/report.go 's/case n.complete\[m.ID\] && /case false \&\& n.complete[m.ID] \&\& /'

plant 'no wipe at a new ownership epoch' \
  --test ./internal/test/sim TestRejoinAfterAbort \
  --edit internal/replica/ownership.go 's/^\tfor _, id := range empty {/\tfor _, id := range empty[:0] {/' \
  --edit internal/replica/ownership.go 's/^\tfor id := from; id < token.Ranges; id++ {/\tfor id := token.RangeID(token.Ranges); id < token.Ranges; id++ {/'

plant 'an acceptor is never stored' \
  --test ./internal/cluster/catalog TestCrashBetweenPromiseAndAccept \
  --edit internal/cluster/catalog/acceptor.go 's/if err := a.meta.Set(acceptorKey, text); err != nil {/if err := error(nil); len(text) == 0 {/'

plant 'takeover: the stored catalog goes back' \
  --test ./internal/cluster/catalog TestFailedAdoptionIsNotUndone \
  --edit internal/cluster/catalog/local.go 's/^\t\t\tnext = stored$//'

plant 'batches: the log is not synced' \
  --test ./internal/test/sim TestHoldersFinishABatch \
  --edit hinted/batchlog/store.go 's/Write(pairs, true)/Write(pairs, false)/'

plant 'batches: forgotten though a part has failed' \
  --test ./internal/test/sim TestHolderLeaves \
  --edit coordinator/logged.go 's/if w.result.Err() == nil {/if true {/'

plant 'counters: a deletion stays below the shards' \
  --test ./internal/test/sim TestCounterDeletionsIgnoreClocks \
  --edit coordinator/counters.go 's/entries, w.ordered)/entries, false)/'

plant 'counters: a shard id outlives a crash' \
  --test ./internal/replica TestShardsOutliveOnlyCleanStops \
  --edit internal/replica/shardids.go 's/meta.Set(shardIDsKey, nil)/meta.Set(shardIDsKey, stored)/'

plant 'paxos: a pending proposal is not inherited' \
  --test ./coordinator TestPaxosInheritsWhatIsNotCommitted \
  --edit coordinator/evaluate.go 's/a.apply(&d, highest.Entries)/a.apply(\&d, nil)/'

plant 'paxos: votes are not synced' \
  --test ./internal/replica TestVotesAreSyncedWithPeriodicDurability \
  --edit internal/replica/apply.go '/^\t*b.Sync()$/d'

plant 'paxos sim: an acceptor breaks its promise' \
  --test ./internal/test/sim TestContendedSeeds/seed=1 \
  --edit internal/replica/acceptor.go 's/!state.Accepts(v.ballot)/false/'

plant 'a superseded write is not stamped again' \
  --test ./coordinator TestLaterWriteWinsWhateverTheClocks \
  --edit coordinator/write.go 's/^\tw.overtake(ctx)$//'

plant "a node raises the client's timestamp" \
  --test ./coordinator TestWhichRowsAreStampedAgain \
  --edit coordinator/restamp.go 's/if w.clientStamped {/if false {/'

plant 'a replica forgets its newest timestamp at a restart' \
  --test ./internal/replica TestNewerRowIsNamedAfterARestart \
  --edit internal/replica/order.go 's/^\tc.bounds.Store(b, .*$//'

plant 'a survey forgets the timestamps in the future that it has found' \
  --test ./internal/replica TestFutureTimestampSlowsNoOtherPartition \
  --edit internal/replica/order/survey.go 's/if !known && engine.CommitterOf/if false \&\& !known \&\& engine.CommitterOf/'

plant 'a TTL starts by a clock that is behind' \
  --test ./coordinator TestTTLDoesNotStartInThePast \
  --edit internal/replica/order.go 's/if behind <= max(.*) {/if true {/'

plant 'life: a resumed node acknowledges writes that lose to earlier ones' \
  --life 4 'wrong rows, such as [^:]*pause-[0-9]+-[0-9]+' \
  --fault 'pause machines' \
  --edit coordinator/restamp.go 's/if len(newer) == 0 {/if true {/'

plant "clocks: a lease starts in a paused node's past" \
  --test ./coordinator TestNoLeaseStartsInAPausedNodesPast \
  --edit internal/replica/acceptor.go 's/clock.CheckRecent(q.Ballot); err != nil/clock.CheckRecent(q.Ballot); false/'

plant 'sums: any two are equal' \
  --test ./internal/test/sim TestSteadyWritesHideNothing \
  --edit internal/peer/tally/pair.go 's/if !p.knows(s.offset()) {/if false {/'

plant 'verifying: sums verify a range whose roots differ' \
  --test ./antientropy/internal/verify TestScripts \
  --edit antientropy/internal/verify/link.go 's/case s.Valid() && roots == message.Unsettled:/case s.Valid():/'

plant 'marks: a leaf of a window stays clean after a write' \
  --test ./antientropy TestCrashes \
  --edit internal/replica/leaf_tracker.go '/^func (m \*leafTracker) markDirty/,/^}/s/if s.dirty.has(r) {/if s.dirty.has(r) || s.known.has(r) \&\& s.Space == record.SpaceWindows {/'

plant 'head start: a deleted row travels' \
  --test ./antientropy TestHeadStartLeavesOutWhatTombstonesShadow \
  --edit antientropy/packs_serve.go 's/return !a.env.Leaves.MayHaveGarbage(l, expired)/return expired > 0/'

plant 'copies: two are accepted at once' \
  --test ./internal/test/sim TestEqualCopiesStartTogether \
  --edit internal/cluster/copyguard/reservation.go 's/case now.After(r.until) ||/case true ||/'

plant 'copies: a fork is overlooked' \
  --test ./internal/test/sim TestOlderCopyInPlace \
  --edit internal/cluster/copyguard/history.go 's/^\treturn forked/\treturn contains/'

plant 'query engine: digests are not compared' \
  --test ./internal/query TestQueriesEqualTheModel \
  --edit internal/peer/round/reconcile.go 's/return f.Digest != leader.Digest/return false/'

plant 'scans: a merge goes beyond the shortest answer' \
  --test ./coordinator TestScansAndReadsAgainstModel \
  --edit internal/peer/sieve/merge.go 's/Compare(&f.End, m.until) < 0/Compare(\&f.End, m.until) > 0/'

plant 'blocks: a newer deletion is overlooked' \
  --test ./internal/replica TestBlockUnderSomethingNewer \
  --edit internal/replica/order/blocks.go 's/deleted := b.newestTombstone >= oldest/deleted := b.newestTombstone < 0/'

plant 'blocks: events behind the watermark get no notes' \
  --test ./internal/replica TestBlockBehindTheWatermarkGetsNotes \
  --edit internal/replica/blocks.go 's/case s.needsNotes /case !s.needsNotes /'

plant 'blocks: a hint lacks the packed rows' \
  --test ./coordinator TestHintsOfBlocksHaveRows \
  --edit coordinator/handoff.go 's/^\thint := g.wire/\thint := g.request/'

plant 'blocks: the sums lack a block that stays whole' \
  --test ./internal/test/sim TestSumsAgreeHoweverABlockIsStored \
  --edit internal/replica/blocks.go 's/block.First, block.EntryHashes, s.accepted/block.First, 0, s.accepted/'

plant 'life: a block that storage has refused is acknowledged' \
  --test ./internal/test/sim/life TestDenseBatches \
  --edit internal/replica/blocks.go 's/s.batch.AddBlock(&block.Block):/s.batch.AddBlock(\&block.Block) || block.Rows > 0:/'
