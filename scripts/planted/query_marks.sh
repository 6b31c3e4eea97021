# shellcheck shell=bash
# A query's leader that does without followers.

plant 'query marks: arrivals of events are not noted' \
  --test ./internal/query TestWritesAfterAVerificationAreSeen \
  --edit internal/replica/tallies.go 's/if t.events {/if false {/'

plant 'query marks: a partition tombstone counts as a recent event' \
  --test ./internal/query TestWritesAfterAVerificationAreSeen \
  --edit internal/replica/query_marks.go 's/int64(math.MinInt64)/int64(math.MaxInt64 \/ 2)/'

plant 'query marks: a baseline at the mark is enough' \
  --test ./internal/query TestLeaderWantsTheBaselinesThatItLacks \
  --edit internal/replica/query_marks.go 's/t.baseline(id, of) > mark/t.baseline(id, of) >= mark/'

plant 'query marks: a restart keeps earlier baselines valid' \
  --test ./internal/query TestLeaderWantsTheBaselinesThatItLacks \
  --edit internal/replica/query_marks.go 's/max(mark, t.epochs\[id\])/mark/'

plant 'query marks: recent events count as covered' \
  --test ./internal/query TestAppendsLeaveOldEventsToTheLeader \
  --edit coordinator/query_marks.go 's/if c.response.Later {/if false {/'

plant 'query marks: a damaged replica reports a mark' \
  --test ./internal/query TestDamagedReplicaVouchesForNothing \
  --edit internal/replica/query_marks.go 's/r.InQuarantine(id) || //'

plant 'query marks: marks outlast a change of the replicas' \
  --test ./internal/peer/round TestMarksServeOnlyTheCallsThatTheyCover \
  --edit internal/peer/round/marks.go 's/ || m.Version != call.Version//'

plant 'query marks: an idle range keeps its old baseline' \
  --test ./antientropy TestWantedBaselineOfAnIdleRangeAdvances \
  --edit antientropy/sums.go 's/wanted.Has(r.id)/wanted.Has(r.id) \&\& false/'

plant 'query marks: a restored copy keeps earlier baselines valid' \
  --test ./internal/query TestRestoredCopyIsNotCoveredByEarlierBaselines \
  --edit internal/replica/tallies.go 's/before != nil \&\& replacesEvents(before, v)/false/'
