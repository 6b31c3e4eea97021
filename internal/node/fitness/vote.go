package fitness

import (
	"slices"
	"time"

	"github.com/dunlindb/dunlin/internal/process/hlc"
)

// leapMax is the largest step that agreeing machines can make a running cluster take. It is a little
// over a day, so that a clock which is exactly a day off can be corrected.
const leapMax = hlc.Day + time.Hour

// poll is the clocks of this node and of the peers that have responded, at one moment.
type poll struct {
	own     reading
	peers   []reading
	members int
	skew    time.Duration
	trusted bool // the setting clock.trust: every time of most machines is plausible
}

// verdict is the time that a node is to use.
type verdict struct {
	time      hlc.Timestamp
	witnessed bool
	held      bool       // it still has no time of its own
	outvoted  bool       // the others have a time that it must not follow
	hold      *holdError // nil: it may store times
}

func (p *poll) all() []reading { return append([]reading{p.own}, p.peers...) }

func (p *poll) agree(a, b hlc.Timestamp) bool { return between(a, b).Abs() <= p.skew }

func (p *poll) isMajority(count int) bool { return 2*count > p.members }

func where(all []reading, holds func(reading) bool) []reading {
	return slices.DeleteFunc(slices.Clone(all), func(r reading) bool { return !holds(r) })
}

// highestLimit is the latest time that the uptime of any node accounts for.
func (p *poll) highestLimit() (limit hlc.Timestamp) {
	for _, r := range p.all() {
		limit = max(limit, r.Limit)
	}
	return limit
}

// witnesses lists the witnessed nodes, without those that have missed another node's uptime. Their machines
// were paused, and reached no member meanwhile, although they cannot have noticed that.
func (p *poll) witnesses() []reading {
	limit := p.highestLimit()
	return where(p.all(), func(r reading) bool { return r.Witnessed && between(limit, max(r.Time, r.Limit)) <= p.skew })
}

// vote applies the first rule of ADR 95 that holds.
func (p *poll) vote() verdict {
	at, isAgreed := p.machinesTime()
	if isAgreed && p.isPlausible(at) {
		return verdict{time: at, witnessed: true}
	}
	// A follower of witnessed nodes is witnessed too, or a rolling restart would end their protection.
	if witnessed := p.witnesses(); len(witnessed) > 0 && p.members > 1 {
		return verdict{time: p.prevailing(witnessed), witnessed: true}
	}
	// A node whose own clock shows an earlier time refuses writes too. That clock may have stood still
	// during a true outage.
	if isAgreed {
		return p.hold(at)
	}
	hasPeersTime := slices.ContainsFunc(p.peers, func(r reading) bool { return p.agree(r.Machine, p.own.Machine) })
	if p.own.Held && hasPeersTime && !p.needsOperator(p.own.Machine) {
		return verdict{time: p.own.Machine}
	}
	return p.voteWithoutWitness()
}

// machinesTime returns a time that the machines of most members have. This node's own comes first,
// since agreement is not transitive: clocks that are 0, 4 and 8 seconds ahead all stay as they are.
func (p *poll) machinesTime() (at hlc.Timestamp, ok bool) {
	candidates := []hlc.Timestamp{p.own.Machine, p.own.Time}
	for _, r := range p.peers {
		candidates = append(candidates, r.Machine)
	}
	all := p.all()
	for _, at := range candidates {
		if p.isMajority(len(where(all, func(r reading) bool { return p.agree(r.Machine, at) }))) {
			return at, true
		}
	}
	return 0, false
}

// isPlausible reports whether a time of most machines may be taken. After an outage of all nodes nobody
// can tell for how long they were off, and a sole member has nobody to ask. Only absenceMax limits those.
func (p *poll) isPlausible(at hlc.Timestamp) bool {
	all := p.all()
	witnessed := p.witnesses()
	if p.members == 1 || len(witnessed) == 0 {
		return !p.needsOperator(at)
	}
	admits := func(r reading) bool {
		isNear := between(at, r.Stamps) < leapMax && between(r.Limit, at) < leapMax
		return isNear || p.agree(r.Time, at)
	}
	using := where(all, func(r reading) bool { return r.Serving && !r.Held && p.agree(r.Time, at) })
	isTaken := p.isMajority(len(using))
	return p.trusted || slices.ContainsFunc(witnessed, admits) || isTaken
}

// voteWithoutWitness is for the first nodes after an outage, and for a part of a cluster that has
// started behind a partition.
func (p *poll) voteWithoutWitness() verdict {
	voters := where(p.all(), func(r reading) bool { return !r.Held })
	sound := where(voters, func(r reading) bool { return !r.Behind })
	if p.own.Held && len(p.keepingUp(sound)) == 0 {
		if p.isCorrected() {
			return verdict{time: p.own.Machine}
		}
		return p.hold(p.own.Machine)
	}
	if len(sound) > 0 {
		voters = sound
	}
	at := p.prevailing(voters)
	if between(at, max(p.own.Stamps, p.own.Time)) >= leapMax {
		v := verdict{time: p.own.Time}
		if p.own.Held {
			v = p.hold(p.own.Machine)
		}
		v.outvoted = true
		return v
	}
	return verdict{time: at}
}

// keepingUp leaves out the nodes whose time is behind any node's uptime, as after a pause of their
// machine, or a start with the date of the shutdown.
func (p *poll) keepingUp(voters []reading) []reading {
	limit := p.highestLimit()
	return where(voters, func(r reading) bool { return between(limit, r.Time) <= p.skew/2 })
}

// prevailing returns the time of most of some voters. A tie goes against those that are behind the uptime,
// and then to the earlier side: what is stamped too late hides later writes, and ends TTLs.
func (p *poll) prevailing(voters []reading) hlc.Timestamp {
	for _, candidate := range append([]reading{p.own}, voters...) {
		if agreeing := where(voters, func(r reading) bool { return p.agree(r.Time, candidate.Time) }); 2*len(agreeing) > len(voters) {
			return candidate.Time
		}
	}
	if current := p.keepingUp(voters); len(current) > 0 {
		voters = current
	}
	var times []hlc.Timestamp
	for _, r := range voters {
		times = append(times, r.Time)
	}
	slices.Sort(times)
	if median := times[(len(times)-1)/2]; !p.agree(median, p.own.Time) {
		return median
	}
	return p.own.Time
}
