# shellcheck shell=bash
# Read errors.

plant 'sectors: a read error is no damage' \
  --test ./storage TestUnreadableBlockIsDamage \
  --edit storage/internal/sectors/classify.go 's/damage: store == w.env.Repaired/damage: false/'

plant 'sectors: a disk that reads nothing has damaged blocks' \
  --test ./storage TestFailingDiskIsNoDamage \
  --edit storage/internal/sectors/classify.go 's/if !w.readsOthers(dir) {/if false {/'

plant 'sectors: an excise ignores a read error' \
  --test ./storage TestReadErrorDuringExciseLosesNothing \
  --edit storage/internal/pebblefs/reads.go 's/if excising() {/if false {/'

plant 'sectors: a cut reads its bounds only through the store' \
  --test ./storage TestCutSeesDamageUnderARangeDeletion \
  --edit storage/internal/runs/bounds.go 's/return c.checkFiles(span)/return nil/'

plant 'sectors: the rewrite for a filter skips blocks' \
  --test ./storage TestRenewedFilterCostsNoCachedBlock \
  --edit storage/internal/runs/salvage.go 's/, whole: true}/}/'

plant 'sectors: replicas drop unreadable blocks without a witness' \
  --test ./antientropy TestUnreadableBlockNeedsAWitness \
  --edit antientropy/loss.go 's/g.Damage.Unreadable && !p.accept/false \&\& !p.accept/'

plant 'sectors: a read error drops counted hints' \
  --test ./hinted TestUnreadableHints \
  --edit hinted/replay.go 's/class == Plain && errors.Is/errors.Is/'

plant 'sectors: a witness that lacks the row suffices at once' \
  --test ./internal/test/sim TestUnreadableQuorum \
  --edit antientropy/unreadable.go 's/case damaged > 0 && /case false \&\& /'

plant 'sectors: a block is dropped while its other replica is down' \
  --test ./internal/test/sim TestUnreadableSectorWithoutAWitness \
  --edit antientropy/unreadable.go 's/case shown == 0:/case shown < 0:/'

plant 'sectors: a replica that has lost a log is a witness' \
  --test ./antientropy TestDamagedLogIsNoWitness \
  --edit antientropy/gaps.go 's/if _, err := a.horizonOf(ctx, peer, about); err != nil/if err := error(nil); err != nil/'
