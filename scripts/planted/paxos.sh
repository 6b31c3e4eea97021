# shellcheck shell=bash
# Conditional writes.

plant 'conditional append: a repeated request is told that it has failed' \
  --test ./internal/test/sim TestConditionalAppendsUnderFaults \
  --edit internal/frontend/httpapi/append_if.go 's/if err != nil || out.Timestamp != 0 {/if err != nil {/'

plant 'conditional append: new ids follow the clock alone' \
  --test ./internal/frontend/httpapi TestConditionalAppends \
  --edit internal/frontend/httpapi/append_if.go 's/; at.Before(earliest) {/; false {/'

plant 'paxos: a pending proposal is not inherited' \
  --test ./coordinator TestPaxosInheritsWhatIsNotCommitted \
  --edit coordinator/evaluate.go 's/a.apply(&d, highest.Entries)/a.apply(\&d, nil)/'

plant 'paxos: finished before the commit' \
  --test ./coordinator TestPaxosInheritsWhatIsNotCommitted \
  --edit coordinator/attempt.go 's/^\tif proposal.Pending() {$/&\n\t\ta.finish(proposal.Finished())/'

plant 'paxos: no second read' \
  --test ./coordinator TestPaxosReadsAgainIfProposalsDiffer \
  --edit coordinator/attempt.go 's/^\tif !unanimous {$/\tif !unanimous \&\& false {/'

plant 'paxos: a retry does not look for its earlier attempt' \
  --test ./coordinator TestPaxosRetryAppliesOnce \
  --edit coordinator/evaluate.go 's/u.proposedAt(included); ok {/u.proposedAt(included); ok \&\& false {/'

plant 'paxos: a retry relies on inclusions that are forgotten' \
  --test ./coordinator TestPaxosGivesUpWhenItCannotTell \
  --edit coordinator/evaluate.go 's/if len(u.proposals) > 0 \&\& /if false \&\& /'

plant 'paxos: a retry relies on inclusions that were purged' \
  --test ./coordinator TestPaxosPassesOnThatInclusionsAreLost \
  --edit internal/peer/cas/state.go 's/ || p.IncludedOf(anyCoordinator) >= since//'

plant 'paxos: an empty proposal is not accepted' \
  --test ./coordinator TestPaxosWhatWasMissedNeverAppears \
  --edit coordinator/attempt.go 's/^\tif _, err := a.ask(ctx, accept); err != nil {$/\tif !proposal.Pending() {\n\t} else if _, err := a.ask(ctx, accept); err != nil {/'

plant 'paxos: a direct read despite a higher promise' \
  --test ./coordinator TestPaxosWhatWasMissedNeverAppears \
  --edit coordinator/snapshot.go 's/!v.state.Settled()/v.state.Proposal.Pending()/'

plant 'paxos: a direct read despite a pending proposal' \
  --test ./coordinator TestPaxosSerialReadCompletesAPendingProposal \
  --edit coordinator/snapshot.go 's/!v.state.Settled()/v.state.Promised > v.state.Proposal.Ballot/'

plant 'paxos: a direct read despite different proposals' \
  --test ./coordinator TestPaxosSerialReadNeedsOneBallot \
  --edit coordinator/snapshot.go 's/ || !unanimous || / || !unanimous \&\& false || /'

plant 'paxos: a direct read near an expiry' \
  --test ./coordinator TestPaxosExpiredStaysExpired \
  --edit coordinator/snapshot.go 's/ || rows.expires || / || /'

plant 'paxos: next replicas do not vote' \
  --test ./coordinator TestPaxosCountsCurrentAndNextReplicas \
  --edit coordinator/voters.go 's/rangeOf(v.token), write: true}/rangeOf(v.token)}/'

plant 'paxos: the ballot is the timestamp' \
  --test ./coordinator TestPaxosWritesAboveWhatItHasRead \
  --edit coordinator/evaluate.go 's/max(a.ballot, newest+1)/a.ballot/'

plant 'paxos: a write is not above the dead rows that it has passed' \
  --test ./coordinator TestUpdatePassesAnyAmountOfDeadRows \
  --edit coordinator/snapshot.go 's/, traces: s.shed}/}/'

plant 'paxos: a ballot is promised twice' \
  --test ./internal/replica TestAcceptorKeepsItsPromises \
  --edit internal/peer/cas/state.go 's/return ballot > s.Promised/return ballot >= s.Promised/'

plant 'paxos: votes are not synced' \
  --test ./internal/replica TestVotesAreSyncedWithPeriodicDurability \
  --edit internal/replica/apply.go '/^\t*b.Sync()$/d'

plant 'paxos: votes pass the fence' \
  --test ./internal/replica TestCollectedVotesAreReplacedByTheFence \
  --edit internal/replica/acceptor.go 's/Born: q.Ballot, /Born: math.MaxInt64, /'

plant 'paxos: a pending proposal expires' \
  --test ./internal/replica TestCollectedVotesAreReplacedByTheFence \
  --edit internal/peer/cas/state.go 's/^\tif !p.Pending() {$/\tif true {/' \
  --edit internal/peer/cas/state.go 's/ || p.Pending() != (cell.TTL == 0)//'

plant 'paxos: a range votes right after damage' \
  --test ./internal/replica TestDamagedRangeAbstainsUntilItIsVerified \
  --edit internal/replica/acceptor.go 's/ \&\& !r.abstentions.Has(id)//'

plant 'paxos damage: a damaged log passes for a torn one' \
  --test ./internal/replica TestDamagedLogAbstainsUntilItIsVerified \
  --edit storage/internal/synccount/synccount.go 's/if count < binary.BigEndian.Uint64(slot) {/if count+1 < binary.BigEndian.Uint64(slot) {/'

plant 'paxos damage: the counts of syncs are never synced' \
  --test ./internal/replica TestDamagedLogAbstainsUntilItIsVerified \
  --edit storage/committer.go '/c.engine.countSyncer.dirty()$/d'

plant 'paxos damage: each start counts syncs from zero' \
  --test ./internal/replica TestLostVotesAreCountedAcrossStarts \
  --edit storage/committer.go 's/ syncs: syncs,//'

plant 'paxos damage: pulled rows are not synced' \
  --test ./internal/replica TestPulledRowsAreAsDurableAsVotes \
  --edit internal/replica/apply.go 's/if a.group.Pulled \&\& /if false \&\& /'

plant 'paxos handover: a session verifies a nonvoting source' \
  --test ./antientropy TestNonvotingRangeIsNotHandedOver \
  --edit antientropy/serve.go 's/^\tif a.withholds(v, t, from) {$/\tif false {/'

plant 'paxos handover: equal roots verify a nonvoting source' \
  --test ./antientropy TestNonvotingRangeIsNotHandedOver \
  --edit antientropy/serve.go 's/ || a.withholds(v, t, from) {/ {/'

plant 'paxos handover: equal sums verify a nonvoting source' \
  --test ./antientropy TestNonvotingRangeIsNotHandedOver \
  --edit antientropy/sums.go 's/ || a.withholds(v, t, peer)//'

plant 'paxos sim: a damaged range does not wait for replicas that are down' \
  --test ./internal/test/sim TestDamagedRangeVotesOnlyAfterAllHaveVerifiedIt \
  --edit antientropy/ledger.go 's/return peer.State != ring.Dead }/return a.env.Alive(peer.ID) }/'

plant 'paxos sim: the state does not move' \
  --test ./internal/test/sim TestPaxosStateMovesWithItsRange \
  --edit antientropy/internal/overlap/overlap.go 's/ l.Space == record.SpacePaxos ||//'

plant 'paxos sim: an acceptor breaks its promise' \
  --test ./internal/test/sim TestContendedSeeds/seed=1 \
  --edit internal/replica/acceptor.go 's/!state.Accepts(v.ballot)/false/'
