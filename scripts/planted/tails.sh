# shellcheck shell=bash
# Tails and their watermarks.

plant 'followers: one replica is enough' \
  --sim 'what followers are told to be complete is' \
  --edit coordinator/share.go 's/target{level: s.q.Level, /target{level: 1, /'

plant 'followers: what was held keeps its first place' \
  --test ./hinted TestHintsStayUntilFollowersHaveThem \
  --edit hinted/replay.go 's/if len(groups) == 0 {/if len(groups) >= 0 {/'

plant 'followers: any quorum may show that a row is missing' \
  --test ./coordinator TestTailConfirmsAMissingRow \
  --edit coordinator/disputed.go '/q.among = x.closed/d'

plant 'followers: a start forgets what was closed' \
  --test ./internal/replica TestWhatWasClosedStaysClosed \
  --edit internal/replica/replica.go 's/r.closeTo(r.ctx, 0, env.Clock.Ceiling())/r.closeTo(r.ctx, 0, 0)/'

plant 'followers: the past is closed beyond the ceiling' \
  --test ./internal/replica TestWhatWasClosedStaysClosed \
  --edit internal/replica/changes.go 's/-closeBehind, r.env.Clock.Ceiling())/-closeBehind)/'

plant 'followers: late appends count' \
  --test ./internal/replica TestWhatWasClosedStaysClosed \
  --edit internal/replica/changes.go 's/return place <= closed/return false/'

plant 'late events get no notes' \
  --test ./internal/test/sim TestConsumersGetWritesAtOne \
  --edit internal/replica/apply.go 's/if a.group.Place == 0 || p.tooLate {/if false {/'

plant 'every late event is written again' \
  --test ./internal/test/sim TestConsumersGetNoNeedlessRepeats \
  --edit internal/replica/late/judge.go 's/if !e.moved && covers(at, e.received) {/if false {/'

plant 'cursors do not go back' \
  --test ./internal/test/sim TestConsumersGetEventsThatReturn \
  --edit internal/consumers/cursor/history.go 's/return slices.Min(times), true/return slices.Min(times), false/'
