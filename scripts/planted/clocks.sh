# shellcheck shell=bash
# Wrong clocks: deletion follows uptime, a correction ends the harm, right clocks keep working.

plant 'clocks: deletion follows agreeing clocks at once' \
  --test ./internal/test/sim/life TestWrongClocks \
  --edit internal/node/fitness/confirmed.go 's/!sole && r.At.After(bound)/false \&\& r.At.After(bound)/'

plant 'clocks: timestamps stand still after a correction' \
  --test ./internal/test/sim/life TestWrongClocks \
  --edit internal/node/fitness/lead.go 's/v.floor = reached/v.floor = 0/'

plant 'clocks: half of the machines move the time' \
  --test ./internal/test/sim/life TestWrongClocks \
  --edit internal/node/fitness/vote.go 's/return 2\*count > p.members/return 3*count >= p.members/'

plant 'clocks: a member that joins ends the lag' \
  --test ./internal/test/sim TestDeletionWaitsForAConfirmation \
  --edit internal/node/fitness/confirmed.go 's/if best == 0 && (p.own.Limit == 0 || besideOld)/if p.own.Limit == 0 || besideOld/'

plant 'clocks: a restart ends a hold' \
  --test ./internal/test/sim TestANodeThatStartsAloneWithALeapIsHeld \
  --edit internal/node/fitness/boot.go 's/v.time = m.found/v.time = p.own.Time/'

plant 'clocks: a tail begins on a node that does not know the time' \
  --test ./internal/frontend/httpapi TestANodeWithoutATimeRefusesTails \
  --edit internal/frontend/httpapi/follow.go 's/if now < 0 {/if false {/'

plant 'clocks: a tail goes on after its node has lost the time' \
  --test ./internal/frontend/httpapi TestANodeThatLosesItsTimeEndsItsTails \
  --edit internal/frontend/httpapi/tail/follower.go 's/return false, ErrNoTime/return true, nil/'

plant 'clocks: a node that distrusts its clock calls events invalid' \
  --test ./internal/frontend/httpapi TestANodeWithoutATimeRejectsNoEventAsInvalid \
  --edit coordinator/rows/event.go 's/l.Node.Clock() == 0/false/'

plant 'clocks: a node that distrusts its clock blames the session token' \
  --test ./coordinator TestANodeThatDistrustsItsClockBlamesNoSessionToken \
  --edit coordinator/stamp.go '/^func (c \*Coordinator) checkSession/,/^}/s/SkewedError{Err: err}/SkewedError{Client: true, Err: err}/'

plant "clocks: a lease starts in a paused node's past" \
  --test ./coordinator TestNoLeaseStartsInAPausedNodesPast \
  --edit internal/replica/acceptor.go 's/clock.CheckRecent(q.Ballot); err != nil/clock.CheckRecent(q.Ballot); false/'

plant 'clocks: a paused majority turns timestamps back' \
  --test ./internal/test/sim TestAPausedMajorityTurnsNoTimestampBack \
  --edit internal/node/fitness/check.go 's/m.kept.Shared == 0 || !m.serving/true/'

plant 'clocks: a node that was alone overrules the others' \
  --test ./internal/test/sim TestANodeThatWasAloneOverrulesNoMajority \
  --edit internal/node/fitness/check.go 's/return 2\*(len(m.connected())+1) >= members/return true/'
