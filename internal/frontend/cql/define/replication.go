package define

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/dunlindb/dunlin/internal/frontend/cql/wire"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/ring"
)

const (
	strategies = "org.apache.cassandra.locator."
	anyFactor  = "replication_factor" // the factor that names no datacenter
)

// Replication is the option of a keyspace as clients are shown it. Drivers route by it, so
// while it changes it is the one that reads go by.
func Replication(v *schema.View, k *schema.Keyspace) map[string]string {
	p := k.Replication
	if v.Ring.Flipped() {
		p = p.After()
	}
	shown := map[string]string{"class": strategies + p.Strategy}
	for dc, n := range p.Factors {
		shown[cmp.Or(dc, anyFactor)] = strconv.Itoa(n)
	}
	return shown
}

// placement reads the option.
func (p *planner) placement(option map[string]string, was ring.Placement) (*ring.Placement, error) {
	class, ok := option["class"]
	to := ring.Placement{Strategy: strings.TrimPrefix(class, strategies), Factors: map[string]int{}}
	switch {
	case !ok:
		return nil, wire.Configf("Missing replication strategy class")
	case to.Strategy == "LocalStrategy":
		return nil, wire.Invalidf("Unable to use given strategy class: LocalStrategy is reserved for internal use.")
	case to.Strategy != ring.SimpleStrategy && to.Strategy != ring.NetworkTopologyStrategy:
		return nil, wire.Configf("Unable to find replication strategy class '%s'", qualified(strategies, class))
	}
	known := slices.Sorted(maps.Keys(datacenters(p.view.Ring)))
	for _, key := range subOptions(option) {
		const unknown = "Unrecognized strategy option {%s} passed to %s for keyspace %s"
		dc := key
		switch {
		case key == anyFactor:
			dc = ""
		case to.Strategy == ring.SimpleStrategy:
			return nil, wire.Configf(unknown, key, to.Strategy, p.keyspace)
		case !slices.Contains(known, key):
			return nil, wire.Configf(unknown+": the cluster has nodes in %s", key, to.Strategy, p.keyspace, strings.Join(known, ", "))
		}
		n, err := factor(option[key])
		if err != nil {
			return nil, err
		}
		to.Factors[dc] = n
	}
	switch to = expand(to, was, known).WithoutZeros(); {
	case to.Factor() == 0 && to.Strategy == ring.NetworkTopologyStrategy:
		return nil, wire.Configf("Configuration for at least one datacenter must be present")
	case to.Factor() == 0 || to.Factor() > ring.ReplicasMax:
		return nil, wire.Configf("Keyspace %s would have %d replicas in total: use 1 to %d", p.keyspace, to.Factor(), ring.ReplicasMax)
	}
	return &to, nil
}

// expand fills in the factors that were not given. As in Cassandra, a factor for all
// datacenters is only for those that have none yet: so nobody loses replicas by mistake.
func expand(to, was ring.Placement, datacenters []string) ring.Placement {
	if len(to.Factors) == 0 {
		if to.Strategy == was.Strategy {
			return was
		}
		to.Factors[""] = max(1, was.Factor())
	}
	n, given := to.Factors[""]
	if !given || to.Strategy == ring.SimpleStrategy {
		return to
	}
	delete(to.Factors, "")
	for _, dc := range datacenters {
		if _, named := to.Factors[dc]; !named {
			to.Factors[dc] = cmp.Or(was.Factors[dc], n)
		}
	}
	return to
}

func factor(text string) (int, error) {
	n, err := strconv.Atoi(text)
	switch {
	case strings.Contains(text, "/"):
		return 0, wire.Configf("Transient replication is not supported by Dunlin; found %s", text)
	case err != nil:
		return 0, wire.Configf(`For input string: "%s": a replication factor must be a number`, text)
	case n < 0:
		return 0, wire.Configf("Replication factor must be non-negative, found %d", n)
	case n > ring.FactorMax:
		return 0, wire.Configf("Replication factor must be at most %d, found %d", ring.FactorMax, n)
	}
	return n, nil
}

// datacenters counts the members of each that have joined.
func datacenters(r *ring.Ring) map[string]int {
	nodes := map[string]int{}
	for i := range r.Members() {
		if m := r.Member(uint16(i)); m.State != ring.Joining {
			nodes[m.Datacenter]++
		}
	}
	return nodes
}
