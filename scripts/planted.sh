#!/usr/bin/env bash
# Plants bugs into the nodes, one at a time, and requires that the simulator's
# checkers find each. The sources stay as they are: Go's -overlay puts changed
# copies in their place. With an argument, only bugs whose name contains it; with PART=2/3,
# only the second of each three. PART=none runs none, and only checks that each still applies.
# A bug counts as found only if the test that fails with the bug passes without the bug.
set -euo pipefail
cd "$(dirname "$0")/.."
only=${1:-}
PART=${PART:-1/1}
count=0
# Failures are wanted here, so property tests neither keep nor shrink them.
export RAPID_NOFAILFILE=true RAPID_SHRINKTIME=1ms
work=$(mktemp -d)

# miss MESSAGE: a bug was not found. The run is long, so it goes on, and fails at its end.
missed=()
miss() {
  echo "planted: $1" >&2
  missed+=("$1")
}

finish() {
  rm -rf "$work"
  ((${#missed[@]} > 0)) || return 0
  printf 'not found: %s\n' "${missed[@]}" >&2
  exit 1
}
trap finish EXIT

# require_pass NAME GO_TEST_ARGUMENT...: the test must pass without a planted bug. Otherwise its
# failure says nothing about the bug NAME. Each test runs once, however many bugs it finds.
declare -A passed=()
require_pass() {
  local name=$1
  shift
  [[ -z ${passed[$*]:-} ]] || return 0
  if ! go test -vet=off -count=1 "$@" >"$work/unplanted" 2>&1; then
    tail -n 40 "$work/unplanted" >&2
    echo "planted: '$name' does not count as found: go test $* fails without the bug too" >&2
    exit 1
  fi
  passed[$*]=yes
}

# find_in_lives NAME VIOLATION: with the overlay, one of 40 lives must report a violation that matches
# the expression, and its seed none without. A seed does not fix the goroutine schedule, so a life that
# ends otherwise passes the turn to the next seed with the same size of cluster, which is the eighth.
find_in_lives() {
  go test -vet=off -overlay "$work/overlay.json" -c -o "$work/life.test" ./internal/test/sim/life
  local seed
  for ((seed = life; seed < life + 40 * 8; seed += 8)); do
    "$work/life.test" -test.run '^TestSeed$' -test.timeout 10m -seed "$seed" -eras 2 -fault "$fault" -history "$work/history" >"$work/out" 2>&1 || true
    if grep -m 1 -aE "violation: .*($2)" "$work/out" | cut -c1-200; then
      echo "seed $seed"
      require_pass "$1" ./internal/test/sim/life -run '^TestSeed$' -args -seed "$seed" -eras 2 -fault "$fault"
      return
    fi
    echo "not with seed $seed $(grep -m 1 -a 'violation: ' "$work/out" | cut -c1-200)"
  done
  miss "no life has found '$1'"
}

# plant NAME FILE PROMISES SED [CODE]: the bug in FILE must break one of PROMISES
# (with | between them). CODE is appended to the file. With layout=-planted-layout
# nodes join and leave meanwhile, and keep no hints.
layout=
# scenario, if set, is the test that must find the bug, in place of random runs.
scenario=
package=./internal/test/sim
# With life=SEED, the life simulation must find the bug from that seed on, and PROMISES matches the
# violation. fault, if set, is the only fault of those lives. beside, if set, is a second file and its change.
life=
fault=
beside=()
plant() {
  local name=$1 file=$2 promises=$3 change=$4 code=${5:-}
  [[ $name == *"$only"* ]] || return 0
  count=$((count + 1))
  sed -e "$change" "$file" >"$work/bug.go"
  if cmp -s "$file" "$work/bug.go"; then
    echo "planted: '$name' does not apply to $file any more" >&2
    exit 1
  fi
  local second=
  if ((${#beside[@]} > 0)); then
    sed -e "${beside[1]}" "${beside[0]}" >"$work/beside.go"
    if cmp -s "${beside[0]}" "$work/beside.go"; then
      echo "planted: '$name' does not apply to ${beside[0]} any more" >&2
      exit 1
    fi
    second=", \"$PWD/${beside[0]}\": \"$work/beside.go\""
  fi
  [[ $PART != none ]] || return 0
  ((count % ${PART#*/} == ${PART%/*} % ${PART#*/})) || return 0
  printf '%s\n' "$code" >>"$work/bug.go"
  printf '{"Replace": {"%s": "%s"%s}}\n' "$PWD/$file" "$work/bug.go" "$second" >"$work/overlay.json"
  echo "== $name"
  if [[ -n $life ]]; then
    find_in_lives "$name" "$promises"
    return
  fi
  if [[ -n $scenario ]]; then
    # In GOFLAGS, the overlay also reaches the binary that internal/test/e2e builds.
    if GOFLAGS="$(go env GOFLAGS) -overlay=$work/overlay.json" go test -vet=off "$package" -run "^$scenario\$" -count=1 -failfast -timeout 30m >"$work/out" 2>&1; then
      miss "$scenario does not find '$name'"
      return
    fi
    if ! grep -m 1 -aE '_test.go:[0-9]+: ' "$work/out" | cut -c1-200; then
      tail -n 40 "$work/out" >&2
      miss "no check of $scenario has reported '$name': the bug does not compile, or ends the test"
      return
    fi
    require_pass "$name" "$package" -run "^$scenario\$"
    return
  fi
  if ! go test -vet=off -overlay "$work/overlay.json" ./internal/test/sim -run '^TestPlanted$' -count=1 -v -args -planted "$promises" $layout |
    tee "$work/out" | grep -aE 'seed [0-9]+:|not found|^(ok|FAIL|panic)' | cut -c1-200; then
    miss "no simulation has found '$name'"
    return
  fi
  local seed
  seed=$(sed -nE 's/^ *planted_test.go:[0-9]+: seed ([0-9]+): .*/\1/p' "$work/out")
  require_pass "$name" ./internal/test/sim -run '^TestUnplanted$' -args -unplanted "$seed" $layout
}

lost='no acknowledged write is lost'
back='nothing deleted or expired comes back'

plant 'no fsync' storage/committer.go "$lost" \
  's/return e.rows.ApplyNoSyncWait(b, pebble.Sync)/return e.rows.Apply(b, pebble.NoSync)/; s/err := b.SyncWait()/var err error/'

plant 'acknowledged before it is applied' replica/apply.go "$lost" \
  's/^\ta.pending.Store(int32(len(a.parts)))/\ta.group.Entries = append([]byte(nil), a.group.Entries...)\n\ta.sink.Done(a.tag, wire.Verdict{})\n\ta.sink = deaf{}\n&/' \
  'type deaf struct{}

func (deaf) Done(uint32, wire.Verdict) {}'

plant 'equal timestamps: the first to arrive wins' record/merge.go \
  'replicas become equal by themselves|merged reads converge|quorum reads never go back|'"$lost" \
  's/^\tif c.Timestamp != o.Timestamp {/\tif true {/'

plant 'tombstones are purged by the clock' antientropy/purge/keeper.go "$back|$lost" \
  's/return k.horizons\[id\]/return k.env.Clock.Physical().Unix() - 15/'

plant 'deletions go at once, rows stay' record/purge.go "$back|replicas become equal by themselves" \
  's/^\tif c.Horizon <= 0 {/\tif false {/; s/r.Deletion.Seconds <= c.Horizon/true/'

followed='what followers are told to be complete is'

plant 'followers: one replica is enough' coordinator/share.go "$followed" \
  's/target{level: s.q.Level, /target{level: 1, /'

layout=-planted-layout

plant 'reads ask new replicas before these are complete' rebalance/report.go "$lost|$back" \
  's/case n.complete\[m.ID\] && /case false \&\& n.complete[m.ID] \&\& /'

scenario=TestCoordinatorsBehind
plant 'requests by an old version of the catalog are accepted' replica/behind.go '' \
  's/if changed := v.ChangedAt(t, id); version < changed {/if changed := v.ChangedAt(t, id); false \&\& version < changed {/'

scenario=TestRejoinAfterAbort
plant 'no wipe at a new tenure' replica/tenure.go '' \
  's/^\tfor _, id := range empty {/\tfor _, id := range empty[:0] {/; s/^\tfor id := from; id < token.Ranges; id++ {/\tfor id := token.RangeID(token.Ranges); id < token.Ranges; id++ {/'

scenario=TestTwoDatacenters
plant 'a local majority is one replica' coordinator/quorum/level.go '' \
  's/l.Need(replicas)/l.Need(1)/'

plant 'each_quorum is content with one datacenter' coordinator/quorum/level.go '' \
  's/range factors {/range factors[:1] {/'

plant 'what only a datacenter has that a keyspace leaves is not taken over' ring/transfer.go '' \
  's/all = x.Lost$/all = nil/'

scenario=TestLateRepairBringsNothingBack
plant 'fences refuse nothing' replica/apply.go '' \
  's/if a.group.Born <= c.fence \&\& c.fence > 0 {/if false {/'

plant 'the horizon does not wait for fences' antientropy/purge/progress.go '' \
  's/fence < p.after {/fence < 0*p.after {/'

scenario=TestJoinerRefusesWhatIsLate
plant 'a joiner does not raise its fence' replica/tenure.go '' \
  's/if err := r.raiseFence(ctx, c.Fence, true); err != nil {/if err := r.raiseFence(ctx, 0, true); err != nil {/'

scenario=TestCountedHintsSurviveACrash
plant 'hints that count are not synced' storage/hints.go '' \
  's/WriteOptions{Sync: sync}/WriteOptions{Sync: false}/'

scenario=TestHeldEventsAreFollowed
plant 'followers: what was held keeps its first place' hinted/replay.go '' \
  's/if len(groups) == 0 {/if len(groups) >= 0 {/'

scenario=TestMutationsAreSeenWhole
plant 'batches: a mutation is cut like other rows' coordinator/delivery.go '' \
  's/cut = d.cutWhole/cut = d.cut/'

plant "batches: a mutation's deletions go by themselves" coordinator/whole.go '' \
  's/r.home = r.home.withData()/_ = r/'

scenario=TestHoldersFinishABatch
plant 'batches: the log is not synced' batchlog/store.go '' \
  's/Write(pairs, true)/Write(pairs, false)/'

scenario=TestBatchWhoseLogFails
plant 'batches: written before they are held' coordinator/logged.go '' \
  's/case <-ctx.Done():/default:\n\t\t\treturn nil\n\t\t&/'

plant 'batches: what holders append keeps its first place' coordinator/logged.go '' \
  's/err := w.placeAnew(ctx); err/err := ctx.Err(); err/'

scenario=TestFencesWaitForABatch
plant 'batches: fences pass what is held' batchlog/log.go '' \
  's/limit = min(limit, n.born-1)/_ = n/'

scenario=TestHolderLeaves
plant 'batches: forgotten though a part has failed' coordinator/logged.go '' \
  's/if w.result.Err() == nil {/if true {/'

plant 'batches: a holder leaves with them' node/rebalance.go '' \
  's/hints = int64(n.batches.Held())/hints = 0/'

scenario=TestFollowedWhileCQLWrites
plant "batches: events have their driver's timestamp" cql/exec/stamp.go '' \
  's/return now, nil/return min(now, r.Timestamp), nil/'

plant "batches: events have their driver's timestamp as their place" cql/exec/write.go '' \
  's/int64(w.write.Place())/min(&, w.call.request.Timestamp)/'

scenario=TestUsersUnderPartitions
plant 'users: one that is dropped stays in the policy' catalog/decided.go '' \
  's/has.UsersHash() == e.UsersHash()/len(has.Doc.Users) >= len(e.Doc.Users)/'

scenario=TestCrashLosesNothingAcknowledged package=./storage
plant 'what a node knows of itself is not synced' storage/meta.go '' \
  's/batch.Commit(pebble.Sync)/batch.Commit(pebble.NoSync)/'

scenario=TestRemovalCostsOneSumUntilAMerge package=./storage/internal/runs
plant 'sums: a removal leaves the sum of its leaf' storage/internal/runs/edit.go '' \
  's/return e.deleteSums()/return nil/'
scenario=TestRowCountedTwice
plant 'sums: a merge keeps both copies of a row in its sum' storage/internal/runs/summing.go '' \
  's/parts = parts.negated()/parts = emptySum()/'
scenario=TestSumsNeedNoRead
plant 'sums: a job makes its rows count twice' storage/internal/runs/leaf.go '' \
  's/isInput := j != nil/isInput := false \&\& j != nil/'
scenario=TestOnlyTombstonesInHeadersForceARead
plant 'sums: a partition tombstone is overlooked' storage/internal/runs/leaf.go '' \
  's/if r.all.First() {/if false {/'
scenario=TestRowCountedTwiceCostsOneRead package=./antientropy
plant 'sums: a session forgets the hash that it has read' antientropy/recount.go '' \
  's/return nil, a.keepRecount(ctx, r)/return nil, nil/'
scenario=TestSealedRowsAreReadOnlyOnRequest
plant 'sums: repair now trusts the sums of runs' antientropy/summed.go '' \
  's/ && !leaves\[i\].Summed//'
scenario=TestRepairReadsWhatOnlyThePeerHasSummed
plant 'sums: repair now trusts the sums of a peer' antientropy/session.go '' \
  '/distrustSums(theirs)/d'
scenario=TestDamagedSumsBlockNoCompaction package=./storage
plant 'sums: a damaged file of sums stays' storage/listener.go '' \
  's/store.NoteDamagedFile(info.Bounds.Start)/_ = store/'
scenario=TestSalvageLeavesNoSumOfLostRows package=./storage/internal/runs
plant 'sums: a salvage keeps the sums of lost rows' storage/internal/runs/salvage.go '' \
  's/err := s.deleteDamagedSums(span)/err := error(nil)/'

scenario=TestAnyRowsComeBack package=./storage/internal/runs/pack
plant 'packs: a token is taken for the hash of its partition' storage/internal/runs/pack/keys.go '' \
  's/ || parsed.Token != token.Of(parsed.Partition)//'
plant 'packs: a float is rounded to a decimal' storage/internal/runs/pack/strings.go '' \
  's/return decimal, f.fromDecimal(decimal) == float/return decimal, true/'

scenario=TestStoredPacksAreRead
plant 'packs: the format changes for writer and reader alike' storage/internal/runs/pack/keys.go '' \
  's/return time \* 1000/return time * 1024/'

scenario=TestCrashBetweenPromiseAndAccept package=./catalog
plant 'an acceptor is never stored' catalog/acceptor.go '' \
  's/if err := c.env.Meta.Set(acceptorKey, text); err != nil {/if err := error(nil); len(text) == 0 {/'

scenario=TestPurgeWaitsForComparisons package=./antientropy
plant 'the horizon needs no comparison' antientropy/purge/keeper.go '' \
  's/if over \&\& k.view == v {/if _ = over; k.view == v {/'

scenario=TestRetriesAfterABatch package=./client
plant 'client: the retry of a batched append takes a new timestamp' client/request.go '' \
  's/if !r.stamped || r.failed != nil {/if !r.stamped {/'
plant "client: another event's acknowledgement counts" client/batch_request.go '' \
  's/ \&\& l.ID == m.name.id.String():/:/'

scenario=TestVersionsOfOneEventGetTwoTimestamps
plant 'client: two versions of an event share a timestamp' client/batcher.go '' \
  's/return !repeated \&\& /_ = repeated\n\treturn /'

scenario=TestAProgramsOwnTransportSeesEveryContext
plant "client: a program's own transport gets shared requests" client/client.go '' \
  's/if c.HTTP != nil {/if false {/'

scenario=TestANodeThatOutlastsABatchsDeadlinesIsAvoided
plant 'client: a node that hangs is not avoided after a batch' client/batcher.go '' \
  's/b.cancel(reason)/b.cancel(nil)/'

scenario=TestBatchesStayWithOneNode
plant 'wide: batches stay with a node that has failed' client/stay.go '' \
  's/ || s.node.avoid.Load() > now.UnixNano() {/ {/'

scenario=TestASickNodeGetsFewBatches
plant 'wide: a node takes over the batches before it has served one' client/stay.go '' \
  's/ && s.next.responded() {/ {/'
plant 'wide: batches stay with a silent node' client/stay.go '' \
  's/patience = min.*/patience = time.Hour/'

scenario=TestOldHintsFenceNoOtherWrite package=./coordinator
plant 'wide: old hints share a delivery with new writes' coordinator/again.go '' \
  '/w.terms.oldBorn = /d'

scenario=TestANodeGetsOneRequest
plant "wide: a bundle has its last group's catalog version" coordinator/bundle.go '' \
  's/max(u.request.Version, g.wire.Version)/g.wire.Version/'

scenario=TestAStaleRangeFailsAlone
plant 'wide: a stale range fails its whole bundle' coordinator/bundle.go '' \
  's/len(u.parts) > 1$/len(u.parts) < 0/'

scenario=TestABundleHasItsEarliestIngestTime
plant 'wide: a bundle has its latest ingest time' coordinator/bundle.go '' \
  's/place < u.request.Place/place > u.request.Place/'

scenario=TestScatteredWritesShareUnderLoad
plant 'wide: scattered writes wait for slow replicas without a limit' coordinator/scattered.go '' \
  's/time.After(scatteredWait)/time.After(time.Hour)/'

scenario=TestEverySetCounts package=./coordinator/quorum
plant 'the acknowledgements of the next replicas are not required' coordinator/quorum/sets.go '' \
  's/^\tfor i := range s {/\tfor i := range s[:1] {/'

scenario=TestScripts package=./coordinator/internal/fanout
plant 'fan-out: a spare sends a digest before the data has come' coordinator/internal/fanout/fanout.go '' \
  's/if s.tracker.Acks&^s.digest != 0 {/if s.tracker.Acks != 0 {/'

scenario=TestRespondersWhileMoving
plant 'fan-out: a repair counts on a responder that the quorum can spare' coordinator/internal/fanout/fanout.go '' \
  's/all = s.Quorum.Fewest(s.tracker.Acks, 0)/all = s.tracker.Acks/'

scenario=TestTailConfirmsAMissingRow package=./coordinator
plant 'followers: any quorum may show that a row is missing' coordinator/share.go '' \
  '/q.among = x.closed/d'

scenario=TestScansAndReadsAgainstModel package=./coordinator
plant 'scans: digests leave out rows that may not pass' sieve/sieve.go '' \
  's/s.digester.AddDecoded(.*/if s.row.LiveAt(shadow, s.q.Now) \&\& !s.filter.ofRows() { & }/'

plant 'scans: a merge goes beyond the shortest answer' sieve/merge.go '' \
  's/Compare(&f.End, m.until) < 0/Compare(\&f.End, m.until) > 0/'

plant 'scans: the next page forgets that no row has come' coordinator/scanner.go '' \
  's/Bare: after.Bare/Bare: false/'

scenario=TestIndexedScanOfReplicasThatDiffer
plant 'indexes: a replica is silent about a row that no longer matches' sieve/sieve.go '' \
  's/if !q.Raw || s.selector != nil {/if true {/; s/if !s.row.HiddenBy(shadow) {/if ok, _ := s.filter.passes(ctx, suffix, \&s.row); ok {/'

plant 'indexes: only the candidates of one replica are read' sieve/union.go '' \
  's/m.sources\[i\].Entries = Read(f.ScanPart)/if i == 0 { & }/'

plant 'indexes: replicas intersect the conditions' sieve/sieve.go '' \
  's/newFilter(t, q.Filter\[:q.Indexed\])/newFilter(t, q.Filter)/'

plant 'indexes: the union goes beyond the shortest list' sieve/union.go '' \
  's/Compare(&f.End, u.until) < 0/Compare(\&f.End, u.until) > 0/'

scenario=TestEntryOfARewrittenValueStays package=./replica
plant 'indexes: the committer removes an entry unchecked' replica/internal/index/clean.go '' \
  's/if checker.isStale(s.env.Engine, e, b.Insert) {/if checker.isStale(s.env.Engine, e, b.Insert) || true {/'

scenario=TestDamagedIndexIsBuiltAgain
plant 'indexes: one that has lost entries stays built' replica/gaps.go '' \
  's/r.invalidateIndexes(ctx, g.Span)/nil/'

scenario=TestSoleReplicaWaitsForItsOperator package=./internal/test/sim
plant 'damage: a block takes the rows of other runs along' replica/gaps.go '' \
  's|if g.Damage == nil { // release 0.3|if true { // release 0.3|'

scenario=TestOverlappingDoubt
plant 'damage: replicas wait for each other' antientropy/loss.go '' \
  's/return allDamaged$/return undecided/'

scenario=TestLostRowTombstone
plant 'damage: rows whose tombstones were lost are not checked' replica/gaps.go '' \
  's/= storage.Doubted, true$/= storage.Dropped, false/'

scenario=TestWhatWasClosedStaysClosed package=./replica
plant 'followers: a start forgets what was closed' replica/replica.go '' \
  's/r.closeTo(r.ctx, env.Clock.Ceiling())/r.closeTo(r.ctx, 0)/'

plant 'followers: the past is closed beyond the ceiling' replica/changes.go '' \
  's/-closeBehind, r.env.Clock.Ceiling())/-closeBehind)/'

plant 'followers: late appends count' replica/changes.go '' \
  's/return place <= closed/return false/'

scenario=TestDefinitionsSeeWhatWasDecided package=./catalog
plant 'definitions: what is there is judged by an old version' catalog/define.go '' \
  's/err := c.awaitNewest(ctx)/err := ctx.Err()/'

plant 'definitions: a vote that was left open is overlooked' catalog/newest.go '' \
  's/if few == nil \&\& furthest.Voted {/if false {/'

scenario=TestDroppedColumnsArePurged package=./internal/test/sim
plant 'definitions: clean leaves keep dropped columns' replica/leaves.go '' \
  's/s.Oldest = 0 /_ = 0 /'

scenario=TestCopyBesideOriginal package=./internal/test/sim
plant 'copies: the recorded address is not probed' internal/copyguard/inquiry.go '' \
  's/^\tcase admitted:/\tcase admitted \&\& false:/'

scenario=TestCopyThatCannotReachOriginal
plant 'copies: peers do not look for the original' internal/copyguard/witness.go '' \
  's/^\t\treturn address, false/\t\treturn "", false/'

scenario=TestCopyThatStartsCutOff
plant 'copies: a hello displaces a connected process' internal/copyguard/witness.go '' \
  's/if refused == nil \&\& g.displaces(c) {/if false {/'

scenario=TestEqualCopiesStartTogether
plant 'copies: two are accepted at once' internal/copyguard/reservation.go '' \
  's/case now.After(r.until) ||/case true ||/'

scenario=TestOlderCopyInPlace
plant 'copies: a fork is overlooked' internal/copyguard/history.go '' \
  's/^\treturn forked/\treturn contains/'

plant 'copies: a snapshot of a running node is taken for the node' internal/copyguard/history.go '' \
  's/^\t\treturn behind/\t\treturn contains/'

plant 'copies: a refusal is forgotten' internal/copyguard/run.go '' \
  's/if earlier != nil \&\& /if false \&\& /'

scenario=TestOlderCopyThatRanAlone
plant 'copies: starts that nobody accepted count' internal/copyguard/run.go '' \
  's/if e.accepted > 0 {/if e.accepted >= 0 {/'

scenario=TestFenceBelowHorizon
plant 'copies: the fence is not compared with the horizon' internal/copyguard/witness.go '' \
  's/c.Fence.Seconds() < horizon {/c.Fence.Seconds() < 0 {/'

scenario=TestNewMemberInheritsHorizon
plant 'copies: a new member knows no horizon' internal/copyguard/guard.go '' \
  's/g.inherited = max(g.inherited, horizon)/g.inherited = 0/'

scenario=TestNodeReturnsBeforeItsDeathIsNoticed
plant 'copies: a half-open connection counts as a response' internal/copyguard/witness.go '' \
  's/^\t\treturn "", g.env.Reachable(m.ID)/\t\treturn address, false/'

scenario=TestCrashWhileStarting
plant 'copies: a step is shown before it is on disk' internal/copyguard/state.go '' \
  's/values\[stateKey\], err = json.Marshal(next)/values[stateKey], err = json.Marshal(g.state)/'

scenario=TestDamagedPeerLocksNobodyOut
plant 'copies: a step counts without its signature' internal/copyguard/history.go '' \
  's/return ed25519.Verify(/return true || ed25519.Verify(/'

plant 'copies: any horizon is believed' internal/copyguard/guard.go '' \
  's/if h <= fence {/if fence >= 0 {/'

scenario=TestRestoreRollingCopy
plant 'copies: a restored cluster keeps its id' catalog/restore.go '' \
  's/d.Cluster = uuid.NewSHA1/_ = uuid.NewSHA1/'

plant 'copies: the newest catalog of a restore does not win' catalog/restore.go '' \
  's/return d.Generation + d.Number/return d.Generation/'

package=./httpapi
scenario=TestNoSuccessForWhatIsLost
plant 'ingest: a damaged body counts as read' httpapi/ingest/bulk.go '' \
  's/^\tb.refuseRest(stopped)/&\n\tif errors.As(stopped, new(*problem.DamagedError)) {\n\t\tstopped = nil\n\t}/'

plant 'ingest: a cut line takes the next one with it' internal/input/loosejson/values.go '' \
  's/if v.fallback == 0 || s.long {/if v.fallback >= 0 {/; s/s.cutLineEnd(); ok {/s.cutLineEnd(); ok \&\& end < 0 {/'

package=./internal/backup
scenario=TestPruneIsSafeBesideWriters
plant 'prune: it looks only once' internal/backup/prune.go '' \
  's/all, err := r.lookAgain(ctx, first)/all := first/'

plant 'prune: a writer does not check its base' internal/backup/begin.go '' \
  's/if baseOf(all, o) != base {/if false {/'

scenario=TestOneWrongResponseMakesPruneDeleteNothingMore
plant 'witness: one listing decides' internal/backup/witness.go '' \
  's/both := slices.Concat(first, second)/both := slices.Concat(first, second[:0])/'

scenario=TestOneWrongResponseMisleadsNoRestore
plant 'witness: one read proves absence' internal/backup/witness.go '' \
  's/if err != nil || len(absent) == 0 {/if err != nil || len(absent) >= 0 {/'

package=./internal/backup/objstore scenario=TestOperationsOutlastFaults
plant 'witness: any 404 proves absence' internal/backup/objstore/transport.go '' \
  's/return isErrorDocument(start)/return true/'

package=./internal/backup/rowchunk scenario=TestRowsSurviveAChunk
plant 'rowchunk: restored cells never expire' internal/backup/rowchunk/convert.go '' \
  's/ TTL: from.TTL, Expiry: from.Expiry, Value: from.Value}/ Value: from.Value}/'

scenario=TestExpiredAndDroppedCellsAreLeftOut
plant 'rowchunk: expired cells are restored' internal/backup/rowchunk/convert.go '' \
  's/if from.Expired(now) || /if /'

scenario=TestCountersAreStoredAsSums
plant 'rowchunk: a counter keeps only its last shard' internal/backup/rowchunk/counter.go '' \
  's/sum = sum.Plus(shard.Decode(shards\[i\].Value))/sum = shard.Decode(shards[i].Value)/'

package=./internal/backup/export scenario=TestStaticColumns
plant 'export: a slice skips the chunks that only touch it' internal/backup/export/static.go '' \
  's/max(s.first, o.first) <= min/max(s.first, o.first) < min/'

plant 'export: a partition with only a static row is left out' internal/backup/export/static.go '' \
  's/; !s.shown {/; false {/'

package=./internal/backup/protocol scenario=TestChecksumFindsChanges
plant 'restore: the checksum ignores values' internal/backup/protocol/checksum.go '' \
  '/h.addBytes(c.Value)/d'

package=./internal/backup/target scenario=TestDecide
plant 'restore: a table with rows gives way without --replace' internal/backup/target/decide.go '' \
  's/case !s.hasRows && sameColumns/case sameColumns/'

plant 'restore: a table that has lost all its rows is left alone' internal/backup/target/decide.go '' \
  's/ && s.wanted.Rows == 0:/:/'

package=./internal/test/e2e scenario=TestRestoreOverwritesOnlyWithReplace
plant 'restore: rows that are read back are not compared' internal/backup/restore/table.go '' \
  's/; found != expected {/; false {/'

plant 'restore: static rows are written empty' internal/backup/target/write.go '' \
  's/record.Head{Static: row.Row}/record.Head{}/'

scenario=TestRestoreOfADamagedBackupChangesNothing
plant 'restore: a damaged backup leaves its tables behind' internal/backup/restore/restore.go '' \
  's/if t.State == protocol.Absent {/if false \&\& t.State == protocol.Absent {/'

package=./internal/test/sim
scenario=TestUndropAfterTruncate
plant 'undo: a retry writes to the truncated table' coordinator/retry.go '' \
  's/t = view.Current(was)/_ = was/'

scenario=TestUndoWindowRestsOnNoOneClock
plant 'undo: the window begins by one clock' node/internal/fitness/monitor.go '' \
  's/return now.Add(all\[len(all)\/2\])/return now/'

scenario=TestEraseCoversTruncatedEvents
plant 'undo: erasure leaves the truncated events' schema/view.go '' \
  's/copies = append(copies, t)/_ = t/'

package=./internal/backup/datadir
scenario=TestValuesOfReleases
plant 'data directories: counted hints are left out' internal/backup/datadir/pending.go '' \
  's/if t == nil || s.delivered(t, k, born) {/if t == nil || born > 0 {/'

plant 'data directories: values of format 1 are not converted' internal/backup/datadir/scan.go '' \
  's/^\tif m.convert {/\tif m.convert \&\& m.now < 0 {/'

scenario=TestHintsOlderThanTheHorizonWereDelivered
plant 'data directories: a delivered hint is merged again' internal/backup/datadir/pending.go '' \
  's/if t == nil || s.delivered(t, k, born) {/if t == nil {/'

scenario=TestScanMatchesModel
plant 'data directories: ranges that were given away are read' internal/backup/datadir/scan.go '' \
  's/readable\[i\].And(within)/within/'

scenario=TestDirectoryOlderThanTheHorizon
plant 'data directories: an old directory is merged' internal/backup/datadir/coverage.go '' \
  's/d.fence.Seconds() >= horizon {/d.fence.Seconds() >= 0 {/'

scenario=TestBackupThroughAStaleReplica package=./internal/test/sim
plant 'backups: one replica says that a segment is unchanged' internal/backup/source/reader.go '' \
  's/^\tw.next.Options.Level = level/&\n\tif len(q.Previous) > 0 {\n\t\tw.next.Options.Level = quorum.One\n\t}/'

scenario=TestBackupSeesChangesToOldRows
plant 'backups: checksums are not compared' internal/backup/segment/builder.go '' \
  's/return p.Count > 0 && bytes.Equal(p.Sum, previous.Sum)/p.Sum = previous.Sum\n\treturn p.Count > 0/'

scenario=TestBackupOfTwoDatacenters
plant 'backups: a plain quorum of two datacenters' internal/backup/create/create.go '' \
  's/DefaultLevel = "each_quorum"/DefaultLevel = "quorum"/'

scenario=TestSkippingSeesEveryChange package=./internal/backup/create
plant 'skipping: sums are not compared' internal/backup/source/skip.go '' \
  's/known && segment.Sum(sum) == q.Recorded\[window\]/known || sum[0] == 0/'
plant 'skipping: expired cells stay' internal/backup/segment/skip.go '' \
  's/c.Expires != 0 && /c.Expires < 0 \&\& /'
plant 'skipping: retired windows stay' internal/backup/segment/skip.go '' \
  's/g.Window < v.Floor/false/'
plant 'skipping: dropped columns stay' internal/backup/segment/skip.go '' \
  's/ || c.Dropped != v.Dropped//'
plant 'skipping: the rows that were read are not compared' internal/backup/segment/skip.go '' \
  's/if read == nil || !slices.Equal.*/if read == nil {/'
plant 'skipping: a changed layer loses its skipped rows' internal/backup/segment/skip.go '' \
  's/if !kept && /if false \&\& !kept \&\& /'
scenario=TestSkippingSeesAnEmptiedRange
plant 'skipping: a changed range loses its total' internal/backup/create/recorded.go '' \
  's/l.changed\[first\] = append.*/for _, w := range windows { delete(l.totals[first], w) }/'

scenario=TestSkippingReadsMergedLayers
plant 'skipping: merged layers lose their skipped rows' internal/backup/create/recorded.go '' \
  's/delete(windows, g.Window)/_ = g/'
scenario=TestSkippingIsOffInAFullBackup
plant 'skipping: --full skips' internal/backup/create/create.go '' \
  's/j.catalog.Skips && !j.opts.Full/j.catalog.Skips/'
scenario=TestSumsNeedEveryResponder package=./coordinator
plant 'skipping: one replica decides' coordinator/sums.go '' \
  's/if differ || first.Unknown {/if differ \&\& false || first.Unknown {/'
scenario=TestSumsWaitForMovesAndUpgrades
plant 'skipping: a moving range has sums' coordinator/sums.go '' \
  's/ || e.anyMoves(ranges)//'
scenario=TestWindowSumsFollowChanges package=./replica
plant 'skipping: a damaged range has sums' replica/window_sums.go '' \
  's/r.InQuarantine(id) || //'

scenario=TestShardsChangeNoDecision package=./bounds
plant 'limiters: shards open while the limiter is nearly full' bounds/shards.go '' \
  's/ || b.used > b.size\/4 {/ {/'

scenario=TestBatchLogKeepsItsOrder package=./transport
plant 'lanes: the batch log takes any connection' transport/lanes.go '' \
  's/if g.Batch != (wire.Batch{}) {/if false {/'

package=./internal/test/sim
scenario=TestStalenessOfAReplicaThatWasAway
plant 'staleness: replicas that missed a write are left out' internal/diagnose/staleness/lag.go '' \
  's/^\tlacking := read.Members()/\tvar lacking quorum.Replicas\n\tfor _, c := range t {\n\t\tlacking.Add(c.replica)\n\t}/'

plant 'staleness: the ledger is believed after a start' node/internal/report/staleness.go '' \
  's/out.NeverVerified = status.Never/out.NeverVerified = 0/'

scenario=TestStalenessUnderSteadyWrites
plant 'staleness: equal sums vouch for writes that their cut left out' antientropy/sums.go '' \
  's/peer, outcome.BySums)/peer, time.Now())/'

scenario=TestStalenessBoundIsTight
plant 'staleness: a sample ends when its client has a response' coordinator/sample.go '' \
  's/^\tif s.pending > 0 {/\tfor i := range s.Stored {\n\t\tif g.codes[i] == codePending {\n\t\t\ts.Stored[i] = time.Since(s.sent)\n\t\t}\n\t}\n\tif s.pending > 0 \&\& g.tracker.Outcome() != quorum.Reached {/'

scenario=TestSteadyWritesHideNothing package=./internal/test/sim
plant 'sums: any two are equal' internal/replication/tally/pair.go '' \
  's/if !p.knows(s.offset()) {/if false {/'

scenario=TestVerifiedIsTrue package=./internal/replication/tally
plant 'sums: an offset outlasts a restart' internal/replication/tally/pair.go '' \
  's/if p.epochs != epochs {/if false {/'

plant 'sums: they verify what the cut has left out' internal/replication/tally/pair.go '' \
  's/case earlier.latest <= s.Cut:/case true:/'

scenario=TestFaultsUnderSteadyWrites package=./antientropy
plant 'sums: a session reads only from its own beginning' antientropy/incremental.go '' \
  's/= sample.Own.Baseline, sample.Peer.Baseline$/= sample.Peer.Mark, sample.Own.Mark/'

scenario=TestUncountedRowsAreFound
plant 'sums: a replica with rows counts as having begun empty' replica/tallies.go '' \
  's/t.complete\[word\] |= ^known/t.complete[word] |= known | ^known/'

scenario=TestDroppedRowsEndTheBaseline
plant 'sums: they outlast dropped rows' replica/tenure.go '' \
  '/tallies.forget(b, id)/d'

scenario=TestWriteBetweenTwoPurges
plant 'sums: purged keys are not compared again' antientropy/internal/verify/plan.go '' \
  's/if !wasPurged {/if !wasPurged || true {/'

scenario=TestStoredStateIsStillChecked
plant 'sums: they overrule hashes' antientropy/internal/verify/plan.go '' \
  's/if hashed {/if false {/'

scenario=TestWritesOnTheirWayAreNotPulled
plant 'sums: sessions pull writes in flight' antientropy/incremental.go '' \
  's/if s.since == 0 || s.subject.Urgent {/if true {/'

scenario=TestTombstonesUnderSteadyWrites
plant 'sums: tombstones in a busy leaf go unnoticed' replica/marks.go '' \
  's/if !s.newGarbage.has(r) {/if false {/'

scenario=TestScripts package=./antientropy/internal/verify
plant 'verifying: sums verify a range whose roots differ' antientropy/internal/verify/link.go '' \
  's/case s.Valid() && roots == message.Unsettled:/case s.Valid():/'

plant 'verifying: an urgent session may end without a read' antientropy/internal/verify/plan.go '' \
  's/verified && !urgent/verified/'

plant 'verifying: a failed session forgets what was purged' antientropy/internal/verify/plan.go '' \
  's/l.Purged(leaf, span.first, span.last)/_, _ = leaf, span/'

scenario=TestAnOpenClusterServesDataOnlyToItsOwnMachine package=./internal/console
plant 'console: an open cluster serves data to other machines' internal/console/access.go '' \
  's/ || isLocal(r) {/ || true {/'

scenario=TestCQLChecksOriginAndLogin
plant 'console: CQL skips the origin check' internal/console/cql.go '' \
  's/if !c.guard(w, r) {/if false {/'

scenario=TestModel package=./storage/internal/runs
plant 'runs: a piece is installed after rows were removed from it' storage/internal/runs/job.go '' \
  's/if j.edited != nil \&\& /if false \&\& /'

plant 'runs: a piece is installed before the log is synced' storage/internal/runs/job.go '' \
  's/s.db.LogData(nil, pebble.Sync)/s.db.LogData(nil, pebble.NoSync)/'

plant 'runs: received packs are installed before the log is synced' storage/internal/runs/receive.go '' \
  's/s.db.LogData(nil, pebble.Sync)/s.db.LogData(nil, pebble.NoSync)/'

plant 'runs: received packs lose their ingest times' storage/internal/runs/receive.go '' \
  's/p.rows.add(key, suffix, value, record.Latest(value))/p.rows.add(key, suffix, value, 0)/'

plant 'runs: a piece renews its snapshot after an edit' storage/internal/runs/inputs.go '' \
  's/if r.job.edited != nil {/if false {/'

plant 'runs: a job that ends early drops its inputs' storage/internal/runs/job.go '' \
  's/^\tif !j.complete() {$/\tif false {/'

plant 'runs: a bound leaves out the last rows' storage/internal/runs/source.go '' \
  's/partition...), greatest+1)/partition...), greatest)/'

plant 'runs: a range deletion spares the pack at its end' storage/internal/runs/edit.go '' \
  's/edges := \[\]\[\]byte{span.Lower, span.Upper}/edges := [][]byte{span.Lower}/'

plant 'runs: a merge forgets when its rows arrived' storage/internal/runs/worker.go '' \
  's/max(j.output.arrival.Load(), in.arrival.Load())/j.inputs[0].arrival.Load()/'

scenario=TestJobsReleaseFlushedMemtables
plant 'runs: a piece never renews its snapshot' storage/internal/runs/piece.go '' \
  's/if in.outdated() {/if false {/'

scenario=TestRangesMissNoRow
plant 'runs: a time range shrinks to one that it contains' storage/internal/runs/times.go '' \
  's/last.greatest = max(last.greatest, r.greatest)/last.greatest = r.greatest/'

plant 'runs: a piece replaces the time ranges of earlier ones' storage/internal/runs/source.go '' \
  's/old := e.times.Load(); old != nil/old := e.times.Load(); false/'

scenario=TestSummaryFormat
plant 'runs: a store that release 0.3 may open gets time ranges' storage/internal/runs/summary.go '' \
  's/if extended {/if true {/'

scenario=TestFilterIsAskedWhileItPays
plant 'runs: a filter that has ruled nothing out is never asked again' storage/internal/runs/filter.go '' \
  's/rand.Uint32N(filterSample) == 0/rand.Uint32N(filterSample) == filterSample/'

scenario=TestReadsSkipRuns
plant 'runs: a filter speaks for the first partition of the next' storage/internal/runs/filter.go '' \
  's/w.flush(binary.BigEndian.Uint32(w.last\[windowSize:\]))/w.flush(binary.BigEndian.Uint32(at[windowSize:]))/'

scenario=TestRemovingALeafReadsNoPack
plant 'runs: a pack has rows of two ranges' storage/internal/runs/piece.go '' \
  's/ || bytes.Compare(key, p.leafEnd) >= 0//'

scenario=TestMergesGiveTheRowsOfThePlainMerge
plant 'merges: a pack is copied past the rows of another input' storage/internal/runs/merge.go '' \
  's/return it.othersBeyond(lastKey(c.pack))/return true/'
plant 'merges: a copied pack is missing from the filter' storage/internal/runs/merge.go '' \
  's/for i := range c.pack.Len() {/for i := range 0 {/'

scenario=TestIdleStoreLeavesTheFastCodec
plant 'merges: a copied pack stays in the fast codec' storage/internal/runs/merge.go '' \
  's/if p.job.mayBeFast(c) \&\& /if false \&\& /'

scenario=TestMergeThatLosesRowsKeepsItsInputs
plant 'merges: rows are not counted' storage/internal/runs/audit.go '' \
  's/if p.audit.fragments != want/if p.audit.fragments > want/'

scenario=TestJobThatChangesARowKeepsItsInputs
plant 'merges: packs are not read back' storage/internal/runs/pack/check.go '' \
  's/if sum != w.finished/if false/'

scenario=TestLargeMergesHoldUpNothing
plant 'merges: large ones are a backlog' storage/internal/runs/inspect.go '' \
  's/if !s.cfg.large(inputs) {/if true {/'

scenario=TestLargeMergeWaitsForRoom
plant 'merges: a large one starts without room' storage/internal/runs/worker.go '' \
  's/s.cfg.roomFor(inputs) > s.room.Load()/false/'

scenario=TestRemnantsHaveOldPacks
plant 'runs: erasure misses a pack that has changed its key' storage/internal/runs/inspect.go '' \
  's/part.Packed \&\& i < 2/part.Packed \&\& i < 1/'

scenario=TestChangesEndAmongOldPacks package=./storage
plant 'runs: a tail skips old packs without a limit' storage/internal/runs/child.go '' \
  's/it.skipped == limit/it.skipped == -limit/'

scenario=TestIncrementIsRepeatedOnlyIfNothingWasDone package=./coordinator
plant 'counters: an increment without a response goes to the next replica' coordinator/leader.go '' \
  's/^\treturn v.DiskFull()/\treturn true/'

scenario=TestIncrementFailsAsATimeoutOnceItIsLed
plant 'counters: a counted increment is reported as refused' coordinator/counters.go '' \
  's/^\tif isTimeout(cause) {/\tif true {/'

scenario=TestCounterDeletionWaitsForAHealthyReplicaBesideAFailedOne
plant 'counters: a deletion stops waiting when one replica fails' coordinator/group.go '' \
  's/ || d.terms.allLive && slices.Contains(g.codes, codePending)//'

scenario=TestShardsEndWithTheirRows package=./replica
plant 'counters: a shard id outlives its rows' replica/tenure.go '' \
  '/r.shardIDs.forget(id)/d'

plant 'counters: a replica leads in a damaged span' replica/increment.go '' \
  's/^\tif inc.inGap(key) {/\tif false {/'

scenario=TestShardsOutliveOnlyCleanStops
plant 'counters: a shard id outlives a crash' replica/shardids.go '' \
  's/meta.Set(shardIDsKey, nil)/meta.Set(shardIDsKey, stored)/'

scenario=TestShardsEndWithADamagedLog
plant 'counters: a shard id outlives the end of its log' replica/shardids.go '' \
  's/mark := \[\]byte(rand.Text())/mark := []byte("always the same")/'

scenario=TestShardsCountOnce
plant 'counters: each increment stamps its shard' replica/increment.go '' \
  's/Timestamp: began, Value/Timestamp: max(began, amount.Timestamp), Value/'

scenario=TestConditionalAppendsUnderFaults package=./internal/test/sim
plant 'conditional append: a repeated request is told that it has failed' httpapi/append_if.go '' \
  's/if out.Timestamp == 0 {/if true {/'

scenario=TestConditionalAppends package=./httpapi
plant 'conditional append: new ids follow the clock alone' httpapi/append_if.go '' \
  's/; at.Before(earliest) {/; false {/'

package=./coordinator scenario=TestPaxosInheritsWhatIsNotCommitted
plant 'paxos: a pending proposal is not inherited' coordinator/evaluate.go '' \
  's/a.apply(&d, highest.Entries)/a.apply(\&d, nil)/'

plant 'paxos: finished before the commit' coordinator/attempt.go '' \
  's/^\tif proposal.Pending() {$/&\n\t\ta.finish(proposal.Finished())/'

scenario=TestPaxosReadsAgainIfProposalsDiffer
plant 'paxos: no second read' coordinator/attempt.go '' \
  's/^\tif !unanimous {$/\tif !unanimous \&\& false {/'

scenario=TestPaxosRetryAppliesOnce
plant 'paxos: a retry does not look for its earlier attempt' coordinator/evaluate.go '' \
  's/u.proposedAt(included); ok {/u.proposedAt(included); ok \&\& false {/'

scenario=TestPaxosGivesUpWhenItCannotTell
plant 'paxos: a retry relies on inclusions that are forgotten' coordinator/evaluate.go '' \
  's/if len(u.proposals) > 0 \&\& /if false \&\& /'

scenario=TestPaxosPassesOnThatInclusionsAreLost
plant 'paxos: a retry relies on inclusions that were purged' internal/replication/cas/state.go '' \
  's/ || p.IncludedOf(anyCoordinator) >= since//'

scenario=TestPaxosWhatWasMissedNeverAppears
plant 'paxos: an empty proposal is not accepted' coordinator/attempt.go '' \
  's/^\tif _, err := a.ask(ctx, accept); err != nil {$/\tif !proposal.Pending() {\n\t} else if _, err := a.ask(ctx, accept); err != nil {/'

plant 'paxos: a direct read despite a higher promise' coordinator/snapshot.go '' \
  's/!v.state.Settled()/v.state.Proposal.Pending()/'

scenario=TestPaxosSerialReadCompletesAPendingProposal
plant 'paxos: a direct read despite a pending proposal' coordinator/snapshot.go '' \
  's/!v.state.Settled()/v.state.Promised > v.state.Proposal.Ballot/'

scenario=TestPaxosSerialReadNeedsOneBallot
plant 'paxos: a direct read despite different proposals' coordinator/snapshot.go '' \
  's/ || !unanimous || / || !unanimous \&\& false || /'

scenario=TestPaxosExpiredStaysExpired
plant 'paxos: a direct read near an expiry' coordinator/snapshot.go '' \
  's/ || rows.expires || / || /'

scenario=TestPaxosCountsCurrentAndNextReplicas
plant 'paxos: next replicas do not vote' coordinator/voters.go '' \
  's/rangeOf(v.token), write: true}/rangeOf(v.token)}/'

scenario=TestPaxosWritesAboveWhatItHasRead
plant 'paxos: the ballot is the timestamp' coordinator/evaluate.go '' \
  's/max(a.ballot, newest+1)/a.ballot/'

scenario=TestUpdatePassesAnyAmountOfDeadRows
plant 'paxos: a write is not above the dead rows that it has passed' coordinator/snapshot.go '' \
  's/, traces: s.shed}/}/'

package=./replica scenario=TestAcceptorKeepsItsPromises
plant 'paxos: a ballot is promised twice' internal/replication/cas/state.go '' \
  's/return ballot > s.Promised/return ballot >= s.Promised/'

scenario=TestVotesAreSyncedWithPeriodicDurability
plant 'paxos: votes are not synced' replica/apply.go '' \
  '/^\t*b.Sync()$/d'

scenario=TestCollectedVotesAreReplacedByTheFence
plant 'paxos: votes pass the fence' replica/acceptor.go '' \
  's/Born: q.Ballot, /Born: math.MaxInt64, /'

plant 'paxos: a pending proposal expires' internal/replication/cas/state.go '' \
  's/^\tif !p.Pending() {$/\tif true {/; s/ || p.Pending() != (cell.TTL == 0)//'

scenario=TestDamagedRangeAbstainsUntilItIsVerified
plant 'paxos: a range votes right after damage' replica/acceptor.go '' \
  's/ \&\& !r.abstentions.has(id)//'

scenario=TestDamagedLogAbstainsUntilItIsVerified
plant 'paxos damage: a damaged log passes for a torn one' storage/witness.go '' \
  's/if stored < binary.BigEndian.Uint64(slot) {/if stored+1 < binary.BigEndian.Uint64(slot) {/'

plant 'paxos damage: the witness of the log is never synced' storage/witness.go '' \
  '/^\te.witness.syncer.dirty()$/d'

scenario=TestLostVotesAreCountedAcrossStarts
plant 'paxos damage: each start counts syncs from zero' storage/committer.go '' \
  's/ syncs: syncs,//'

scenario=TestPulledRowsAreAsDurableAsVotes
plant 'paxos damage: pulled rows are not synced' replica/apply.go '' \
  's/if a.group.Pulled \&\& /if false \&\& /'

package=./antientropy scenario=TestNonvotingRangeIsNotHandedOver
plant 'paxos handover: a session verifies a nonvoting source' antientropy/serve.go '' \
  's/^\tif a.withholds(v, t, from) {$/\tif false {/'

plant 'paxos handover: equal roots verify a nonvoting source' antientropy/serve.go '' \
  's/ || a.withholds(v, t, from) {/ {/'

plant 'paxos handover: equal sums verify a nonvoting source' antientropy/sums.go '' \
  's/ || a.withholds(v, t, peer)//'

plant 'paxos handover: source and new replica wait for each other' antientropy/ledger.go '' \
  's/ || a.handsOver(v, t, peer.ID)//'

package=./internal/test/sim scenario=TestDamagedRangeVotesOnlyAfterAllHaveVerifiedIt
plant 'paxos sim: a damaged range does not wait for replicas that are down' antientropy/ledger.go '' \
  's/return peer.State != ring.Dead }/return a.env.Alive(peer.ID) }/'

scenario=TestPaxosStateMovesWithItsRange
plant 'paxos sim: the state does not move' antientropy/overlap/overlap.go '' \
  's/ l.Space == record.SpacePaxos ||//'

scenario=TestContendedSeeds/seed=1
plant 'paxos sim: an acceptor breaks its promise' replica/acceptor.go '' \
  's/!state.Accepts(v.ballot)/false/'

package=./catalog/document scenario=TestNewKeyspaceInAnIdleDatacenter
plant 'ring: shares follow the first keyspace only' ring/owners.go '' \
  's/for _, p := range placements {/for _, p := range placements[:1] {/'

package=./storage/internal/runs scenario=TestSeekBetweenPacksReadsOneBlock
plant 'runs: the index has shortened keys' storage/internal/runs/table.go '' \
  '/options.Comparer = withExactIndex/d'

package=./internal/test/sim scenario=TestMergeKeepsDeletesAfterGC
plant 'merge: a successor does not keep its tombstones' schema/merge.go '' \
  's/case !v.IsSuccessor(id) && !replaced && /case !replaced \&\& /'

plant 'merge: tombstones go while its writes may be on their way' schema/merge.go '' \
  's/ && horizon >= t.MergingUntil:/:/'

scenario=TestMergeAcrossTwoTruncates
plant 'merge: deletes between two truncates do not count' node/internal/undo/copy.go '' \
  's/for _, t := range l.Between() {/for _, t := range l.Between()[:0] {/'

scenario=TestMergeOfEvents
plant 'merge: a stream that CQL has deleted loses its tombstone' cql/exec/write.go '' \
  's/if head.Deletion.IsZero() || !isEvents(t)/if true || !isEvents(t)/'

scenario=TestErasureReachesOverwrittenRows package=./replica
plant 'erasure: an overwritten event stays in its run' replica/left.go '' \
  's/ \&\& cursor.Scattered() {/ \&\& false {/'

package=./storage scenario=TestDamagedManifestIsRefused
plant 'manifest: any invalid last record counts as torn' storage/manifestcheck.go '' 's/!m.looksTorn(at) || //'
scenario=TestDamageInManifests
plant 'manifest: a later record proves no sync' storage/manifestcheck.go '' 's/ || m.recordBeginsAfter(at)//'

scenario=TestStartFindsDeletionsWithoutReadingTheStore
plant 'reclaim: a start misses tombstones' storage/sweep.go '' \
  's/return record.Frees(space, c.Value)/return space > 99/'

plant 'reclaim: a start measures the whole store' storage/reclaim.go '' \
  's/err = s.search(ctx, &due)/due.add(Span{Upper: keysEnd})/'

scenario=TestSweepOutlastsItsListing
plant 'reclaim: a region whose files have gone is forgotten' storage/sweep.go '' \
  '/s.postponed = append(s.postponed, deleted/d'

scenario=TestFullDiskFreesSmallRuns
plant 'reclaim: a full disk keeps small garbage' storage/reclaim.go '' \
  's/if p == reclaimFull && g.bytes > 0/if false \&\& g.bytes > 0/'

scenario=TestWipeRewritesOnlyWhatWasErased
plant 'reclaim: an erasure misses the last file of its span' storage/listing.go '' \
  '/^\tadd(s)$/d'

scenario=TestWipeOutlastsATableBeingWritten
plant 'reclaim: an erasure waits for a table that has come into use' storage/wipe.go '' \
  's/return !there\[name\]/return isLog(name) \&\& !there[name]/'

scenario=TestWipeAmidMerges
plant 'reclaim: an erasure leaves the inputs of a job to the job' storage/internal/runs/inspect.go '' \
  's/^\t\tfirst := record.AppendSpacePrefix/\t\tif src.job != nil \&\& src.job.output != src {\n\t\t\tcontinue\n\t\t}\n&/'

scenario=TestCachePaysForFilesAndLoans
plant 'reclaim: files cost the cache nothing' storage/allowance.go '' \
  's/taken := min(a.files, a.limit()) + /taken := /'

package=./replica/names scenario=TestWriterNeverSkipsAnEntry
plant 'reclaim: a removed name is remembered' replica/names/writer.go '' \
  's/s.remove(w.hash(run))/s.remove(w.hash(nil))/'

# Faults of release 0.3. No scenario is written for them.
life=1
plant 'life: a line past retention panics' httpapi/ingest/bulk.go 'has recovered from a panic: .*kind=ingest' \
  's|return err // l.row stays noRow.*|l.row = row; return err|'

life=2
plant 'life: a damaged block condemns all rows around it' replica/gaps.go 'wrong rows, such as .* is missing at' \
  's|return \(r.engine.DropDamage(.*)\)|return errors.Join(\1, r.engine.Cut(g.Lower, g.Upper))|'

life=1
beside=(replica/narrow.go 's/if !d.Filtered() ||/if true ||/')
plant 'life: damaged replicas wait for each other' antientropy/loss.go 'ranges in quarantine, .*"phase":"waiting"' \
  's/return allDamaged$/return undecided/'
beside=()

# A restart or damage excuses a full node, so with all faults hardly one life in thirty finds this bug.
life=15 fault='fill a disk'
plant 'life: a full node keeps a deleted stream' antientropy/hash.go 'the full machine [0-9]+ still has' \
  's/h.full = a.env.Engine.DiskShortfall() > 0/h.full = false/'

life=3 fault=
plant 'life: a lifted retention period keeps its cutoff' node/internal/reopen/attempt.go 'the retention cutoff of .*, and its period asks for' \
  's/case len(due) > 0:/case false:/'

life='' fault='' package=./schema scenario=TestRulesNeverCutIntoTheirPeriods
plant 'stream rules: the shortest prefix decides' schema/stream_rules.go '' 's/range slices.Backward(rules)/range rules/'
plant 'stream rules: a longer period keeps the cutoff' schema/stream_rules.go '' 's/t.StreamRules\[at\] = rule/rule.Cutoff = t.StreamRules[at].Cutoff * int64(min(days, 1)); &/'
plant 'stream rules: an undrop loses the rules' schema/online.go '' '/t.StreamRules = holder.StreamRules/d'
plant 'stream rules: an undrop keeps the cutoffs' schema/online.go '' 's/StreamRules.suspended()/StreamRules/'
package=./catalog/document scenario=TestRecoverySuspendsRules
plant 'stream rules: a recovery trusts old rules' catalog/document/change.go '' '/WithStreamRulesSuspended/d'
package=./node/internal/expiry scenario=TestTombstonesPrecedeEveryFitClock
plant 'stream rules: one clock stamps tombstones' node/internal/expiry/delete.go '' 's/Members() == 1/Members() > 0/'
package=./internal/test/sim scenario=TestRulesOfAnOldCatalogDeleteNothing
plant 'stream rules: an old catalog is trusted' node/internal/expiry/delete.go '' 's/e.env.Catalog.Refresh(ctx)/ctx.Err()/'
scenario=TestRulesFollowTheLongestPrefix
plant 'stream rules: the event at the cutoff goes' node/internal/expiry/delete.go '' 's/time.Unix(cutoff, 0)/time.Unix(cutoff, 1e6)/'
scenario=TestRulesSpareABackfill
plant 'stream rules: no replica stands in' node/internal/expiry/expirer.go '' 's/case rank > 0:/case false:/'
package=./antientropy scenario=TestCrashes
plant 'marks: a leaf of a window stays clean after a write' replica/marks.go '' \
  '/^func (m \*marks) soil/,/^}/s/if s.dirty.has(r) {/if s.dirty.has(r) || s.known.has(r) \&\& s.Space == record.SpaceWindows {/'
package=./replica scenario=TestPurgeOfMoreThanABatch
plant 'sweep: a purge forgets the keys beyond its limit' replica/purge.go '' 's/keys = keys\[read:\]/keys = keys[max(read, len(some)):]/'
package=./antientropy scenario=TestSweepOfSharedPacks
plant 'sweep: an ordinary row outlasts its tombstone' storage/batch.go '' 's/if w.rows.iter.OnlyInSources() {/if runs.Sealable(w.Key()) {/'
plant 'sweep: the first tombstone ends the walk of all' antientropy/sweep.go '' 's/if bytes.Compare(r.End, end) > 0 {/if bytes.Equal(end, nil) {/; s/len(swept.Partitions) == 1/true/'
plant 'sweep: a purge of only sealed rows is not applied' storage/committer.go '' 's/b.keys.Empty()/b.b.Empty()/'
package=./storage/internal/runs scenario=TestPurgeOfARowThatOutgrowsPacks
plant 'sweep: a row that a seal moves outlasts its tombstone' storage/internal/runs/batch.go '' 's/ && it.count(0) == 1 && it.heap\[0\].packed()//'

life='' fault='' package=./antientropy scenario=TestHeadStartLeavesOutWhatTombstonesShadow
plant 'head start: a deleted partition travels' storage/internal/runs/send.go '' 's/err == nil && !shadowed {/err == nil \&\& (!shadowed || true) {/'
plant 'head start: a deleted row travels' antientropy/packs_serve.go '' 's/return !a.env.Tallies.MayHaveGarbage(l, expired)/return expired > 0/'

scenario=TestHeadStartSendsNothingFromQuarantine
plant 'head start: a range in quarantine travels' antientropy/packs_serve.go '' 's/a.env.Replica.InQuarantine([a-z]*.Range)/(false \&\& &)/'

scenario=TestHeadStartCopiesNothingTwice
plant 'head start: a restart begins again' antientropy/headstart.go '' 's/^\th.plan = plan$/&\n\tclear(h.plan.Layers)/'

scenario=TestHeadStartMarksArrivals
plant 'head start: rows have no arrival mark' storage/internal/runs/receive.go '' 's/output.arrival.Store(s.env.Arrival())/output.arrival.Store(0)/'

scenario=TestReceptionFollowsTheCatalog
plant 'head start: an outdated piece is installed' replica/packs.go '' 's/return errOutdated/return f()/'

scenario=TestHeadStartSendsOnlyUnsealedRowsAsRows
plant 'head start: partitions get no names' replica/packs.go '' 's/b.Set(name, nil)/_ = b/'

scenario=TestReceptionKeepsOnlyItsOwnNames
plant 'head start: a reception keeps all names' replica/packs.go '' 's/ && r.takes(r.adopted.Load(), leaf)$/ \&\& leaf.Table > 0/'
plant 'head start: a name is dropped before its rows come' replica/packs.go '' 's/receptions.Load() > 0/receptions.Load() < 0/'

scenario=TestReceptionEndsHashesAndEpochs
plant 'head start: a hash outlasts a piece' replica/packs.go '' '/delete(m.cuts, l.Leaf)/d'
plant 'head start: an epoch outlasts a piece' replica/packs.go '' '/c.tallies.forget(b, l.Range)/d'

scenario=TestHeadStartSurvivesCrashes
plant 'head start: leaves are marked only after their piece' replica/packs.go '' 's/err := x.mark(ctx, true);/err := ctx.Err();/'

scenario=TestHeadStartWaitsForDiskSpace
plant 'head start: a full disk takes packs' storage/internal/runs/receive.go '' 's/, r.job.store.env.DiskFull())/)/'

scenario=TestHeadStartStaysGivenUp
plant 'head start: a failed copy begins again' antientropy/headstart.go '' 's/errors.Join(err, h.giveUp())/errors.Join(err)/'

scenario=TestHeadStartHoldsRuns
plant 'head start: listed runs are merged' antientropy/packs_serve.go '' '/Engine.HoldRuns/d'

scenario=TestHeadStartFromSeveralSourcesReadsNoSealedRow
plant 'head start: unsealed rows are found by reading' antientropy/packs_copy.go '' 's/if len(parts) == 0 {/if len(parts) >= 0 {/'

package=./internal/measure/usage scenario=TestUsersGetTheirRate
plant 'user limit: an estimate is not refunded' internal/measure/usage/write.go '' '/w.paidTo.spend/d'
plant 'user limit: only the estimate is charged' internal/measure/usage/write.go '' 's/l.spend(bytes - covered)/l.spend(0)/'
package=./httpapi scenario=TestAPacedStreamYieldsItsPermit
plant 'user limit: a paced stream keeps its permits' internal/measure/usage/evictable.go '' '/e.Holder.Wait()/d'
package=./internal/test/sim scenario=TestEveryWritePathIsCountedAndLimited
plant 'user limit: counters are free' cql/exec/counter.go '' '/c.usage.Charge/d'
plant 'user limit: a large statement waits for its own estimate' cql/exec/shared.go '' '/own.admitted = true/d'
scenario=TestRequestsThatWaitForALimitHoldNoPermits
plant 'user limit: a waiting statement keeps its permits' cql/ratelimit.go '' '/server.statements.Give(traffic/d'
scenario=TestALimitedShipperStoresEachEventOnce
plant 'user limit: a shipper is paced past its timeout' httpapi/ingest/pace.go '' 's/contentLength > unpacedBytes/contentLength > 0/'
scenario=TestTheGoClientFinishesUnderALimit
plant 'user limit: refusals use up the attempts' httpapi/problem/mapping.go '' '/p.RateLimited = true/d'
package=./internal/test/sim/life scenario=TestLimitedUsers
plant 'user limit: lines are free' httpapi/bulk.go '' '/bulk.Usage = /d'
package=./internal/query/consumers/group scenario=TestInvariants
plant 'groups: a commit needs no token' internal/query/consumers/group/sync.go '' 's/ || p.Token != c.Token//'
plant 'groups: a late request commits' internal/query/consumers/group/sync.go '' 's/r.Seq < last {/r.Seq < last-1000 {/'
plant 'groups: nobody gets the remainder' internal/query/consumers/group/sync.go '' 's/if remainder > 0 {/if remainder > 64 {/'
scenario=TestStories
plant 'groups: a seek keeps the token' internal/query/consumers/group/state.go '' '/p.Token = at.Token/d'
plant 'groups: an undone restore brings old tokens back' internal/query/consumers/group/sync.go '' '/s.fenceRollback(r, at.Token)/d'
plant 'groups: a restore keeps the grants' internal/query/consumers/group/state.go '' 's/s.Table != table || //'
package=./internal/test/sim/life scenario=TestGroupCommitsNoFailedBatch
plant 'group worker: the cursor moves before the batch' client/consume_part.go '' 's/if !b.flush() {/if b.r.advance(m.After); !b.flush() {/'
scenario=TestGroupHandoverInABacklogRepeatsNothing
plant 'group worker: a handover does not wait for the watermark' client/consume_part.go '' 's/begun := r.midway.Swap(true)/begun := false/'
scenario=TestGroupLeavesANodeThatIsCutOff
plant 'group worker: it stays at a node that is cut off' client/consume_part.go '' 's/waitingMax = 10/waitingMax = 1000/'
scenario=TestGroupWorkerStopsWithItsLease
plant 'group worker: the lease never ends' client/consume_part.go '' 's/r.abort(errLeaseEnded)//'

package=./internal/console scenario=TestATicketEnds
plant 'ticket: it outlasts its password' login/ticket.go '' 's/mac.Write(password\[:\])/mac.Write(password[:0])/'
plant 'ticket: a connection remembers it' login/http.go '' 's/ && !c.byTicket//'

package=./survey scenario=TestErasureWaitsForANewReplica
plant 'head start: an erasure does not wait for packs' survey/erased.go '' 's/return member && slices/return !member \&\& slices/'

package=./internal/query scenario=TestQueriesEqualTheModel
plant 'query engine: digests are not compared' internal/query/round/reconcile.go '' 's/return f.Digest != leader.Digest/return false/'
plant 'query engine: an event that one replica lists is taken' internal/query/round/reconcile.go '' 's/alike == len(replies)/alike > 0/'
plant 'query engine: a merge ignores partition headers' internal/query/round/reconcile.go '' '/merged.Shadow = max/d'
plant 'query engine: a repeated round counts later events twice' internal/query/task.go '' 's/covered.Until, later.From = r.End, r.End/later.From = r.End/'
plant 'query engine: a skipped pack hides a tombstone' storage/search.go '' 's/bytes.Compare(key, s.skippedThrough) <= 0/false/'
plant 'query engine: an escape hides a word' storage/internal/runs/pack/words.go '' 's/if escapesWordCharacter(/if false \&\& escapesWordCharacter(/'
plant 'query engine: strings stored as numbers are not searched' storage/internal/runs/pack/words.go '' 's/ || p.values.mayHaveInNumbers(w)//'
plant 'query engine: replicas ignore rights' internal/query/round/collector.go '' 's/c.call.Streams.Has(stream) && //'
scenario=TestMatchThatNoReplicaHasAlone
plant 'query engine: two columns choose candidates' internal/query/round/collector.go '' 's/c.runner.Candidate(ev.Type, ev.Data)/c.runner.Matches([]byte("s"), ev.Type, ev.Data)/'
plant 'query engine: a missing cell chooses candidates' internal/query/round/collector.go '' 's/c.selective = .*/c.selective = true/'
scenario=TestCostFollowsTheTimes
plant 'query engine: no run is skipped by time' storage/internal/runs/source.go '' 's/return q.times == nil || /return true || /'
scenario=TestScansAgreeWhateverRunsTheySkip
plant 'query engine: the digest of a scan depends on runs' storage/scan.go '' 's/s.passes = scanPasses/s.passes = 0/'
scenario=TestQueryGoesAroundDamage
plant 'query engine: a damaged replica counts' replica/query.go '' 's/case !reply.Damaged.Empty():/case false:/'
package=./httpapi scenario=TestLokiRequests
plant 'loki: a grant on a name lists its prefix' httpapi/search_labels.go '' 's/(!oneName || /(true || /'
scenario=TestQueryLosesItsRight
plant 'loki: a query outlasts its grant' httpapi/search.go '' 's/checkStillReadable(s.options.Readable)/checkStillReadable(new(engine.Streams))/'
life=1
plant 'loki: a query ignores rights' httpapi/search.go 'outside the range|points without events|and the model| of .* has "' \
  's/^\ts.options.Readable, err = /\t_, err = /; s/checkStillReadable(s.options.Readable)/checkStillReadable(new(engine.Streams))/'
life=2
plant 'loki: a page skips the events of its last time' internal/query/loki/parameters.go 'is missing at|twice|out of order' 's/{ID: id, Stream/{ID: event.LastID(id.Time()), Stream/'
life=

package=./internal/query/logql scenario=TestPointsEqualAPlainEvaluation
plant 'logql: a window includes its start' internal/query/logql/grid.go '' 's/if offset >= b.window {/if offset > b.window {/'
scenario=TestPushedGroupingChangesNoResult
plant 'logql: replicas apply any outer grouping' internal/query/logql/plan.go '' 's/ || f.mergedBy != c.Name.Value//'
scenario=TestScripts
plant 'logql: the last of two fields counts' internal/query/logql/runner.go '' 's/len(r.values\[slot\]) > 0 || !r.reserve/!r.reserve/; s/slices.SortStableFunc(r.list/slices.Reverse(r.list); &/'
scenario=TestLimitsOfMetrics
plant 'logql: a replica does not report its limit' internal/query/logql/cells_encoding.go '' 's/if c.full {/if false {/'
package=./internal/query/logql/pattern scenario=TestPatternsAgreeWithRegexp
plant 'logql: only ASCII letters fold' internal/query/logql/pattern/pattern.go '' 's/if p.needles\[i\].hasKOrS {/if i < 0 {/'

package=./replica scenario=TestTakeOverWithoutRoom
plant 'takeover: a full disk refuses it' replica/tenure.go '' 's/r.empty(ctx, essential,/r.empty(ctx, deferrable,/'
scenario=TestTakeOverSurvivesAPowerLoss
plant 'takeover: deletions are not synced' replica/tenure.go '' 's/if len(empty) > 0 {/if false {/'
package=./rebalance scenario=TestDriverIdlesUntilItsViewChanges
plant 'takeover: the driver spins on an old view' rebalance/driver.go '' 's/if d.env.Replica.View() == v {/if false {/'
package=./catalog scenario=TestFailedAdoptionIsNotUndone
plant 'takeover: the stored catalog goes back' catalog/adopt.go '' 's/^\t\t\tnext = stored$//'
scenario=TestFailedFirstAdoptionIsNotUndone
plant 'takeover: the stored catalog of a joiner goes back' catalog/adopt.go '' 's/cmp.Or(c.durable.Load(), c.was)/cmp.Or(c.was)/'
scenario=TestStoredRecoveryIsDecided
plant 'takeover: a stored recovery is replaced' catalog/recover.go '' 's/c.durable.Load().raw/c.current.Load().raw/'
package=./replica scenario=TestTakeOverWithoutRoom
plant 'takeover: emptied leaves stay listed' replica/tenure.go '' 's/_, err = r.keepLeaves(ctx, u, cuts)/_, _ = r.KeepLeaves(ctx, cuts)/'
package=./catalog scenario=TestJoinerIsAdmittedDuringItsFirstAdoption
plant 'hello: a joiner names no cluster' catalog/catalog.go '' 's/cmp.Or(c.current.Load(), c.durable.Load())/c.current.Load()/'
plant 'hello: a joiner names no version' catalog/catalog.go '' 's/h.Version = confirmed.at().Number/h.Version = c.Version()/'
package=./antientropy scenario=TestConverge
plant 'marks: a summed leaf stays clean after a repair' replica/marks.go '' \
  '/^func (m \*marks) soil/,/^}/s/if s.dirty.has(r) {/if s.dirty.has(r) || s.known.has(r) \&\& s.Space == record.SpaceWindows {/'
package=./coordinator scenario=TestWriteRetriesWithoutASilentReplica
plant 'silent: a refused write waits until its deadline' coordinator/write.go '' 's/if w.betterRetried() {/if false {/'
plant 'silent: a write retries with too little time' coordinator/write.go '' 's|/ 2 / checks|/ checks|'
plant 'silent: a write gives up a replica that it needs' coordinator/retry.go '' 's/!g.tracker.RetrySuffices() || //'
plant 'silent: a write counts on a catalog that is not there' coordinator/retry.go '' 's/ || !w.c.caughtUp(w.terms.view, g.stale)//'
plant 'silent: the last try ends early' coordinator/retry.go '' 's/w.tries >= retriesMax/false/'
scenario=TestRetryHasTimeForASlowReplica
plant 'silent: a write spends half of its time before the retry' coordinator/write.go '' 's/const checks = 5/const checks = 1/'
scenario=TestEveryReadRetriesWithoutASilentReplica
plant 'silent: a refused read waits until its deadline' coordinator/driver.go '' 's/d.c.caughtUp(d.view, d.stale)/false/'
scenario=TestEveryReadWaitsWithoutTheNewerCatalog
plant 'silent: a read counts on a catalog that is not there' coordinator/driver.go '' 's/d.c.caughtUp(d.view, d.stale)/true/'
scenario=TestWriteFollowsSeveralCatalogs
plant 'silent: a write follows only one catalog' coordinator/retry.go '' 's/stale := g.tracker.Retry()/& \&\& tries == 0/'
package=./internal/test/sim/life scenario=TestTailDoesNotMultiplyHintsForAFullDisk
plant 'full tail: each refused repair leaves a hint' coordinator/repair.go '' 's/ && !v.DiskFull()//'
