package doctor

import (
	"fmt"
	"maps"
	"net"
	"net/netip"
	"slices"
	"strings"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/input/cqlname"
	"github.com/dunlindb/dunlin/internal/input/units"
	"github.com/dunlindb/dunlin/ring/token"
)

// SafeToStop says whether some members can be stopped together, with no request at a quorum level
// failing, and the catalog keeping its majority. The error blames the request.
func SafeToStop(s *Snapshot, r client.StopRequest) (client.StopVerdict, error) {
	stopping, err := s.resolveAll(r.Nodes)
	if err != nil {
		return client.StopVerdict{}, err
	}
	r.IgnoreKeyspaces, err = s.resolveKeyspaces(r.IgnoreKeyspaces)
	if err != nil {
		return client.StopVerdict{}, err
	}
	stops := func(m uint16) bool { return slices.Contains(stopping, &s.Members[m]) }
	v := client.StopVerdict{Nodes: ids(stopping), Reasons: []string{}}

	// What is lost even with all other members up does not pass by waiting.
	alone := outage{serves: func(m uint16, _ token.RangeID) bool { return !stops(m) }, blamed: stops}
	v.Reasons = append(v.Reasons, s.losses(alone, r.IgnoreKeyspaces, nil)...)
	if s.Change != nil { // the replicas are about to be others, so that says little
		v.Reasons = append(v.Reasons, fmt.Sprintf("topology change %d (%s) is in progress", s.Change.ID, s.Change.Kind))
		return v, nil
	}
	if i := slices.IndexFunc(s.Replication, aboutToBegin); i >= 0 {
		v.Reasons = append(v.Reasons, fmt.Sprintf("a queued change of the replication of keyspace %s is about to begin", s.Replication[i].Keyspace))
		return v, nil
	}
	if len(v.Reasons) > 0 {
		v.Permanent = true
		return v, nil
	}

	doubts := make([]string, len(s.Members))
	for i := range s.Members {
		if !stops(uint16(i)) {
			doubts[i] = s.doubt(&s.Members[i], stopping)
		}
	}
	actual := outage{blamed: stops, serves: func(m uint16, rng token.RangeID) bool {
		return !stops(m) && doubts[m] == "" && !s.Members[m].hasDamageIn(rng)
	}}
	v.Reasons = append(v.Reasons, s.losses(actual, r.IgnoreKeyspaces, doubts)...)
	if len(v.Reasons) == 0 {
		v.Reasons = append(v.Reasons, s.catchingUp(stops, doubts)...)
	}
	v.Safe = len(v.Reasons) == 0
	return v, nil
}

// doubt says why a member cannot be counted on; empty: it can.
func (s *Snapshot) doubt(m *Member, stopping []*Member) string {
	_, miss := s.witnesses(m)
	miss = slices.DeleteFunc(miss, func(w *Member) bool { return slices.Contains(stopping, w) })
	switch {
	case s.down(m):
		return "is down"
	case !m.responded():
		return "does not respond"
	case m.Report.DiskLags():
		return "has a disk that hangs or is very slow"
	case len(miss) > 0:
		return "cannot be reached from " + names(miss)
	case len(m.Report.Unready) > 0:
		return "is not ready"
	case m.Report.Disk.Full:
		return "has a full disk"
	}
	return ""
}

// noRange asks an outage about a member as a whole.
const noRange = token.RangeID(token.Ranges)

func (m *Member) hasDamageIn(rng token.RangeID) bool {
	if m.Report == nil {
		return false
	}
	_, quarantined := slices.BinarySearch(m.Report.Repair.Quarantined, int(rng))
	_, nonvoting := slices.BinarySearch(m.Report.Repair.Nonvoting, int(rng))
	return quarantined || nonvoting
}

// losses says which quorums an outage takes away, and then which other members are to blame, by
// their doubts.
func (s *Snapshot) losses(o outage, ignored, doubts []string) []string {
	var reasons []string
	missing := map[uint16]bool{}
	for _, lost := range s.lostQuorums(o, ignored) {
		reasons = append(reasons, "there would be "+lost.String())
		maps.Copy(missing, lost.missing)
	}
	isUp := func(m uint16) bool { return o.serves(m, noRange) }
	if up, voters := s.majority(isUp); 2*up <= voters {
		reasons = append(reasons, fmt.Sprintf("the catalog would have no majority: it could count on %d of %d voters", up, voters))
		for i := range s.Members {
			if s.Members[i].Voter && !isUp(uint16(i)) {
				missing[uint16(i)] = true
			}
		}
	}
	for _, i := range slices.Sorted(maps.Keys(missing)) {
		switch m := &s.Members[i]; {
		case o.blamed(i):
		case doubts[i] != "":
			reasons = append(reasons, fmt.Sprintf("node %s %s", m.name(), doubts[i]))
		default:
			reasons = append(reasons, fmt.Sprintf("node %s has damaged ranges", m.name()))
		}
	}
	return reasons
}

// catchingUp names the members that share ranges with the stopping ones and still have hints
// pending, as after their own restart. Quorums would hold, but the writes that they missed would be
// left on a single running replica.
func (s *Snapshot) catchingUp(stops func(uint16) bool, doubts []string) []string {
	neighbors := map[uint16]bool{}
	r := s.View.Ring
	for placement := range keyspacesByPlacement(s.View, nil) {
		for rng := range token.RangeID(token.Ranges) {
			if replicas := r.Writers(placement, rng); slices.ContainsFunc(replicas, stops) {
				for _, m := range replicas {
					neighbors[m] = true
				}
			}
		}
	}
	var reasons []string
	for _, i := range slices.Sorted(maps.Keys(neighbors)) {
		m := &s.Members[i]
		hints := s.HintsFor(m.ID)
		if pending := hints.Count - hints.Damaged; pending > 0 && !stops(i) && doubts[i] == "" {
			reasons = append(reasons, fmt.Sprintf("node %s is still catching up: %s to go", m.name(), units.Count(pending, "hint", "hints")))
		}
	}
	return reasons
}

func (s *Snapshot) resolveAll(given []string) ([]*Member, error) {
	if len(given) == 0 {
		return nil, fmt.Errorf("name a node: %s", howToName)
	}
	var all []*Member
	for _, name := range given {
		m, err := s.resolve(strings.ToLower(strings.TrimSpace(name)))
		if err != nil {
			return nil, err
		}
		if !slices.Contains(all, m) {
			all = append(all, m)
		}
	}
	return all, nil
}

const howToName = `give the start of its id or its address, as "dunlin status" shows them, or self`

// idPrefixMin keeps a short host name, or a node's number, from matching an id by chance.
const idPrefixMin = 4

func (s *Snapshot) resolve(name string) (*Member, error) {
	if name == client.SelfNode {
		return s.member(s.Self), nil
	}
	found := s.where(func(m *Member) bool {
		return m.hasAddress(name) || len(name) >= idPrefixMin && strings.HasPrefix(m.ID.String(), name)
	})
	switch len(found) {
	case 0:
		return nil, fmt.Errorf("no member is called %q: %s", name, howToName)
	case 1:
		return found[0], nil
	}
	return nil, fmt.Errorf("%q may be any of the %s: give an id", name, names(found))
}

// hasAddress matches host:port, a host, or the first label of a DNS name, such as that of a pod.
func (m *Member) hasAddress(name string) bool {
	for _, address := range []string{m.Internode, m.HTTP, m.Admin, m.CQL} {
		address = strings.ToLower(address)
		host, _, err := net.SplitHostPort(address)
		if err != nil {
			continue // it serves no CQL
		}
		label, _, _ := strings.Cut(host, ".")
		_, notIP := netip.ParseAddr(host)
		if name == address || name == host || name == label && notIP != nil {
			return true
		}
	}
	return false
}

// resolveKeyspaces reads names as CQL does, unless a keyspace has exactly the name that was typed.
func (s *Snapshot) resolveKeyspaces(typed []string) (names []string, err error) {
	for _, name := range typed {
		if s.View.Keyspace(name) == nil {
			name = cqlname.Read(name)
		}
		if s.View.Keyspace(name) == nil {
			return nil, fmt.Errorf("there is no keyspace %q", name)
		}
		names = append(names, name)
	}
	return names, nil
}
