# shellcheck shell=bash
# Copies of a data directory.

plant 'copies: the recorded address is not probed' \
  --test ./internal/test/sim TestCopyBesideOriginal \
  --edit internal/cluster/copyguard/inquiry.go 's/^\tcase admitted:/\tcase admitted \&\& false:/'

plant 'copies: peers do not look for the original' \
  --test ./internal/test/sim TestCopyThatCannotReachOriginal \
  --edit internal/cluster/copyguard/witness.go 's/^\t\treturn address, false/\t\treturn "", false/'

plant 'copies: a hello displaces a connected process' \
  --test ./internal/test/sim TestCopyThatStartsCutOff \
  --edit internal/cluster/copyguard/witness.go 's/if refused == nil \&\& g.displaces(c) {/if false {/'

plant 'copies: two are accepted at once' \
  --test ./internal/test/sim TestEqualCopiesStartTogether \
  --edit internal/cluster/copyguard/reservation.go 's/case now.After(r.until) ||/case true ||/'

plant 'copies: a fork is overlooked' \
  --test ./internal/test/sim TestOlderCopyInPlace \
  --edit internal/cluster/copyguard/history.go 's/^\treturn forked/\treturn contains/'

plant 'copies: a snapshot of a running node is taken for the node' \
  --test ./internal/test/sim TestOlderCopyInPlace \
  --edit internal/cluster/copyguard/history.go 's/^\t\treturn behind/\t\treturn contains/'

plant 'copies: a refusal is forgotten' \
  --test ./internal/test/sim TestOlderCopyInPlace \
  --edit internal/cluster/copyguard/run.go 's/if earlier != nil \&\& /if false \&\& /'

plant 'copies: starts that nobody accepted count' \
  --test ./internal/test/sim TestOlderCopyThatRanAlone \
  --edit internal/cluster/copyguard/run.go 's/if e.accepted > 0 {/if e.accepted >= 0 {/'

plant 'copies: the fence is not compared with the horizon' \
  --test ./internal/test/sim TestFenceBelowHorizon \
  --edit internal/cluster/copyguard/witness.go 's/c.Fence.Seconds() < horizon {/c.Fence.Seconds() < 0 {/'

plant 'copies: a new member knows no horizon' \
  --test ./internal/test/sim TestNewMemberInheritsHorizon \
  --edit internal/cluster/copyguard/guard.go 's/g.inherited = max(g.inherited, horizon)/g.inherited = 0/'

plant 'copies: a step is shown before it is on disk' \
  --test ./internal/test/sim TestCrashWhileStarting \
  --edit internal/cluster/copyguard/state.go 's/values\[stateKey\], err = json.Marshal(next)/values[stateKey], err = json.Marshal(g.state)/'

plant 'copies: a step counts without its signature' \
  --test ./internal/test/sim TestDamagedPeerLocksNobodyOut \
  --edit internal/cluster/copyguard/history.go 's/return ed25519.Verify(/return true || ed25519.Verify(/'

plant 'copies: any horizon is believed' \
  --test ./internal/test/sim TestDamagedPeerLocksNobodyOut \
  --edit internal/cluster/copyguard/guard.go 's/if h <= fence {/if fence >= 0 {/'

plant 'copies: a restored cluster keeps its id' \
  --test ./internal/test/sim TestRestoreRollingCopy \
  --edit internal/cluster/catalog/restore.go 's/d.Cluster = uuid.NewSHA1/_ = uuid.NewSHA1/'

plant 'copies: the newest catalog of a restore does not win' \
  --test ./internal/test/sim TestRestoreRollingCopy \
  --edit internal/cluster/catalog/restore.go 's/return d.Generation + d.Number/return d.Generation/'
