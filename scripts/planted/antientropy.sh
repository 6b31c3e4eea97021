# shellcheck shell=bash
# Comparing replicas, by hashes and by sums.

plant 'sums: a removal leaves the sum of its leaf' \
  --test ./storage/internal/runs TestRemovalCostsOneSumUntilAMerge \
  --edit storage/internal/runs/edit.go 's/return e.deleteSums()/return nil/'

plant 'sums: a merge keeps both copies of a row in its sum' \
  --test ./storage/internal/runs TestRowCountedTwice \
  --edit storage/internal/runs/summing.go 's/parts = parts.negated()/parts = emptySum()/'

plant 'sums: a job makes its rows count twice' \
  --test ./storage/internal/runs TestSumsNeedNoRead \
  --edit storage/internal/runs/leaf.go 's/isInput := j != nil/isInput := false \&\& j != nil/'

plant 'sums: a partition tombstone is overlooked' \
  --test ./storage/internal/runs TestOnlyTombstonesInHeadersForceARead \
  --edit storage/internal/runs/leaf.go 's/if r.all.First() {/if false {/'

plant 'sums: a session forgets the hash that it has read' \
  --test ./antientropy TestRowCountedTwiceCostsOneRead \
  --edit antientropy/recount.go 's/return nil, a.keepRecount(ctx, r)/return nil, nil/'

plant 'sums: repair now trusts the sums of runs' \
  --test ./antientropy TestSealedRowsAreReadOnlyOnRequest \
  --edit antientropy/summed.go 's/ && !leaves\[i\].Summed//'

plant 'sums: repair now trusts the sums of a peer' \
  --test ./antientropy TestRepairReadsWhatOnlyThePeerHasSummed \
  --edit antientropy/session.go '/distrustSums(theirs)/d'

plant 'sums: a salvage keeps the sums of lost rows' \
  --test ./storage/internal/runs TestSalvageLeavesNoSumOfLostRows \
  --edit storage/internal/runs/salvage.go 's/err := s.deleteDerivedOfDamage(span)/err := error(nil)/'

plant 'sums: any two are equal' \
  --test ./internal/test/sim TestSteadyWritesHideNothing \
  --edit internal/peer/tally/pair.go 's/if !p.knows(s.offset()) {/if false {/'

plant 'sums: an offset outlasts a restart' \
  --test ./internal/peer/tally TestVerifiedIsTrue \
  --edit internal/peer/tally/pair.go 's/if p.epochs != epochs {/if false {/'

plant 'sums: they verify what the cut has left out' \
  --test ./internal/peer/tally TestVerifiedIsTrue \
  --edit internal/peer/tally/pair.go 's/case earlier.latest <= s.Cut:/case true:/'

plant 'sums: a session reads only from its own beginning' \
  --test ./antientropy TestFaultsUnderSteadyWrites \
  --edit antientropy/incremental.go 's/= sample.Own.Baseline, sample.Peer.Baseline$/= sample.Peer.Mark, sample.Own.Mark/'

plant 'sums: a replica with rows counts as having begun empty' \
  --test ./antientropy TestUncountedRowsAreFound \
  --edit internal/replica/tallies.go 's/t.complete\[word\] |= ^known/t.complete[word] |= known | ^known/'

plant 'sums: they outlast dropped rows' \
  --test ./antientropy TestDroppedRowsEndTheBaseline \
  --edit internal/replica/tenure.go '/tallies.forget(b, id)/d'

plant 'sums: purged keys are not compared again' \
  --test ./antientropy TestWriteBetweenTwoPurges \
  --edit antientropy/internal/verify/plan.go 's/if !wasPurged {/if !wasPurged || true {/'

plant 'sums: they overrule hashes' \
  --test ./antientropy TestStoredStateIsStillChecked \
  --edit antientropy/internal/verify/plan.go 's/if hashed {/if false {/'

plant 'sums: tombstones in a busy leaf go unnoticed' \
  --test ./antientropy TestTombstonesUnderSteadyWrites \
  --edit internal/replica/marks.go 's/if !s.newGarbage.has(r) {/if false {/'

plant 'verifying: sums verify a range whose roots differ' \
  --test ./antientropy/internal/verify TestScripts \
  --edit antientropy/internal/verify/link.go 's/case s.Valid() && roots == message.Unsettled:/case s.Valid():/'

plant 'verifying: an urgent session may end without a read' \
  --test ./antientropy/internal/verify TestScripts \
  --edit antientropy/internal/verify/plan.go 's/verified && !urgent/verified/'

plant 'verifying: a failed session forgets what was purged' \
  --test ./antientropy/internal/verify TestScripts \
  --edit antientropy/internal/verify/plan.go 's/l.Purged(leaf, span.first, span.last)/_, _ = leaf, span/'

plant 'marks: a leaf of a window stays clean after a write' \
  --test ./antientropy TestCrashes \
  --edit internal/replica/marks.go '/^func (m \*marks) soil/,/^}/s/if s.dirty.has(r) {/if s.dirty.has(r) || s.known.has(r) \&\& s.Space == record.SpaceWindows {/'

plant 'marks: a summed leaf stays clean after a repair' \
  --test ./antientropy TestConverge \
  --edit internal/replica/marks.go '/^func (m \*marks) soil/,/^}/s/if s.dirty.has(r) {/if s.dirty.has(r) || s.known.has(r) \&\& s.Space == record.SpaceWindows {/'
