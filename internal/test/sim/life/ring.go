package life

import (
	"cmp"
	"context"
	"encoding/binary"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/dunlindb/dunlin/ring/token"
)

// The model finds a partition's replicas as a CQL driver does: it reads the nodes' tokens from the
// system tables, and walks them by Cassandra's rules. It shares only the hash with the nodes, so a
// node that routes a request to other machines than drivers expect fails that request's check.

// partitionKey names the one partition that a request needs. The zero value stands for all partitions.
type partitionKey struct {
	keyspace string
	key      string // as drivers hash it
}

// keyOf encodes the columns of a partition key, which are all text.
func keyOf(table string, columns ...string) partitionKey {
	keyspace, _, _ := strings.Cut(table, ".")
	if len(columns) == 1 {
		return partitionKey{keyspace, columns[0]}
	}
	var key []byte
	for _, column := range columns {
		key = binary.BigEndian.AppendUint16(key, uint16(len(column)))
		key = append(key, column...)
		key = append(key, 0)
	}
	return partitionKey{keyspace, string(key)}
}

// tokenRing is the topology between two changes.
type tokenRing struct {
	owners []tokenOwner    // by ascending token
	zoned  map[string]bool // the keyspaces with NetworkTopologyStrategy
	zones  int
}

// tokenOwner is the machine that owns the tokens up to one.
type tokenOwner struct {
	last    token.Token
	machine *machine
}

// replicasOf returns the first machines from a token on. A zoned keyspace repeats a zone only as
// often as there are more replicas than zones.
func (r *tokenRing) replicasOf(keyspace string, at token.Token, count int) (replicas []*machine) {
	first, _ := slices.BinarySearchFunc(r.owners, at, func(o tokenOwner, at token.Token) int { return cmp.Compare(o.last, at) })
	repeats := count - r.zones
	for i := 0; i < len(r.owners) && len(replicas) < count; i++ {
		m := r.owners[(first+i)%len(r.owners)].machine
		sharesZone := r.zoned[keyspace] && slices.ContainsFunc(replicas, func(other *machine) bool { return other.zone == m.zone })
		if slices.Contains(replicas, m) || (sharesZone && repeats <= 0) {
			continue
		}
		if sharesZone {
			repeats--
		}
		replicas = append(replicas, m)
	}
	return replicas
}

// possibleReplicas returns the machines among which the replicas of a partition are.
func (w *world) possibleReplicas(p partitionKey) []*machine {
	if w.ring == nil || p == (partitionKey{}) {
		return w.machines
	}
	return w.ring.replicasOf(p.keyspace, token.Of([]byte(p.key)), w.settings.Replicas)
}

var integer = regexp.MustCompile(`-?\d+`)

// learnRing reads the ring once after each change of the topology. Until it succeeds, any machine may
// be a replica of any partition.
func (w *world) learnRing() {
	if w.ring != nil || w.moving > 0 || w.settings.Nodes == 1 {
		return
	}
	defer func(own dice) { w.dice = own }(w.dice)
	w.reseed(forRing)
	through := w.connectedNode()
	if through == nil {
		return
	}
	r := &tokenRing{zoned: map[string]bool{}}
	for _, row := range w.selectSystem(through, "keyspace_name, replication FROM system_schema.keyspaces") {
		r.zoned[row[0]] = strings.Contains(row[1], "NetworkTopologyStrategy")
	}
	members := w.members()
	nodes := slices.Concat(w.selectSystem(through, "host_id, tokens FROM system.local"), w.selectSystem(through, "host_id, tokens FROM system.peers"))
	if len(r.zoned) == 0 || len(nodes) != len(members) {
		return
	}
	zones := map[string]bool{}
	for _, row := range nodes {
		i := slices.IndexFunc(members, func(m *machine) bool { return m.id == row[0] })
		if i < 0 {
			return
		}
		zones[members[i].zone] = true
		for _, text := range integer.FindAllString(row[1], -1) {
			last, _ := strconv.ParseInt(text, 10, 64) // a wrong token shows as a failed request
			r.owners = append(r.owners, tokenOwner{token.Token(last), members[i]})
		}
	}
	slices.SortFunc(r.owners, func(a, b tokenOwner) int { return cmp.Compare(a.last, b.last) })
	r.zones = len(zones)
	w.ring = r
	w.note("the ring has %d tokens in %d zones", len(r.owners), r.zones)
	w.happened("ring")
}

// selectSystem returns no rows if the node fails.
func (w *world) selectSystem(through *machine, query string) [][]string {
	ctx, cancel := context.WithTimeout(context.Background(), atOnce)
	defer cancel()
	rows, _ := w.converse(ctx, statement{text: "SELECT " + query, level: level{"one", 1}, to: through})
	return rows
}
