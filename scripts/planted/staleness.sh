# shellcheck shell=bash
# Estimates of staleness.

plant 'staleness: replicas that missed a write are left out' \
  --test ./internal/test/sim TestStalenessOfAReplicaThatWasAway \
  --edit internal/diagnose/staleness/lag.go 's/^\tlacking := read.Members()/\tvar lacking quorum.Replicas\n\tfor _, c := range t {\n\t\tlacking.Add(c.replica)\n\t}/'

plant 'staleness: the ledger is believed after a start' \
  --test ./internal/test/sim TestStalenessOfAReplicaThatWasAway \
  --edit internal/node/report/staleness.go 's/out.NeverVerified = status.Never/out.NeverVerified = 0/'

plant 'staleness: equal sums vouch for writes that their cut left out' \
  --test ./internal/test/sim TestStalenessUnderSteadyWrites \
  --edit antientropy/sums.go 's/peer, outcome.BySums)/peer, time.Now())/'

plant 'staleness: a sample ends when its client has a response' \
  --test ./internal/test/sim TestStalenessBoundIsTight \
  --edit coordinator/sample.go 's/^\tif s.pending > 0 {/\tfor i := range s.Stored {\n\t\tif g.codes[i] == codePending {\n\t\t\ts.Stored[i] = time.Since(s.sent)\n\t\t}\n\t}\n\tif s.pending > 0 \&\& g.tracker.Outcome() != quorum.Reached {/'
