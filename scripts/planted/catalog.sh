# shellcheck shell=bash
# The catalog, DDL and changes of topology.

plant 'reads ask new replicas before these are complete' \
  --sim-layout 'no acknowledged write is lost|nothing deleted or expired comes back' \
  --edit internal/cluster/rebalance/report.go 's/case n.complete\[m.ID\] && /case false \&\& n.complete[m.ID] \&\& /'

plant 'requests by an old version of the catalog are accepted' \
  --test ./internal/test/sim TestCoordinatorsBehind \
  --edit internal/replica/behind.go 's/if changed := v.ChangedAt(t, id); version < changed {/if changed := v.ChangedAt(t, id); false \&\& version < changed {/'

plant 'no wipe at a new tenure' \
  --test ./internal/test/sim TestRejoinAfterAbort \
  --edit internal/replica/tenure.go 's/^\tfor _, id := range empty {/\tfor _, id := range empty[:0] {/' \
  --edit internal/replica/tenure.go 's/^\tfor id := from; id < token.Ranges; id++ {/\tfor id := token.RangeID(token.Ranges); id < token.Ranges; id++ {/'

plant 'what only a datacenter has that a keyspace leaves is not taken over' \
  --test ./internal/test/sim TestTwoDatacenters \
  --edit ring/transfer.go 's/all = x.Lost$/all = nil/'

plant 'an acceptor is never stored' \
  --test ./internal/cluster/catalog TestCrashBetweenPromiseAndAccept \
  --edit internal/cluster/catalog/acceptor.go 's/if err := c.env.Meta.Set(acceptorKey, text); err != nil {/if err := error(nil); len(text) == 0 {/'

plant 'definitions: what is there is judged by an old version' \
  --test ./internal/cluster/catalog TestDefinitionsSeeWhatWasDecided \
  --edit internal/cluster/catalog/define.go 's/err := c.AwaitNewest(ctx)/err := ctx.Err()/'

plant 'definitions: a vote that was left open is overlooked' \
  --test ./internal/cluster/catalog TestDefinitionsSeeWhatWasDecided \
  --edit internal/cluster/catalog/newest.go 's/if few == nil \&\& furthest.Voted {/if false {/'

plant 'definitions: clean leaves keep dropped columns' \
  --test ./internal/test/sim TestDroppedColumnsArePurged \
  --edit internal/replica/leaves.go 's/s.Oldest = 0 /_ = 0 /'

plant 'takeover: deletions are not synced' \
  --test ./internal/replica TestTakeOverSurvivesAPowerLoss \
  --edit internal/replica/tenure.go 's/if len(empty) > 0 {/if false {/'

plant 'takeover: the stored catalog goes back' \
  --test ./internal/cluster/catalog TestFailedAdoptionIsNotUndone \
  --edit internal/cluster/catalog/adopt.go 's/^\t\t\tnext = stored$//'

plant 'takeover: the stored catalog of a joiner goes back' \
  --test ./internal/cluster/catalog TestFailedFirstAdoptionIsNotUndone \
  --edit internal/cluster/catalog/adopt.go 's/cmp.Or(c.durable.Load(), c.was)/cmp.Or(c.was)/'

plant 'takeover: a stored recovery is replaced' \
  --test ./internal/cluster/catalog TestStoredRecoveryIsDecided \
  --edit internal/cluster/catalog/recover.go 's/c.durable.Load().raw/c.current.Load().raw/'
