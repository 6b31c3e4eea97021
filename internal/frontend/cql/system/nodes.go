package system

import (
	"cmp"
	"context"
	"math"
	"net/netip"
	"slices"
	"strconv"

	"github.com/dunlindb/dunlin/internal/frontend/cql/wire"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/ring/token"
)

const partitioner = "Murmur3Partitioner"

func decimal(t token.Token) string { return strconv.FormatInt(int64(t), 10) }

// addNode ends a row with what is said of every node. All are shown with this node's version
// of the schema: one that is behind fetches the newest before it calls a name unknown, and
// drivers would wait in vain for one that is down.
func (q *query) addNode(p Peer, first ...any) {
	tokens := make([]string, len(p.Tokens))
	for i, t := range p.Tokens {
		tokens[i] = decimal(t)
	}
	q.add(append(first, p.Datacenter, p.Zone, p.ID, ReleaseVersion, q.view.SchemaVersion(), tokens)...)
}

func (q *query) local(ctx context.Context) error {
	i, ok := q.view.Ring.Index(q.env.Self)
	if !ok {
		return wire.Errorf(wire.CodeBootstrapping, "This node is not a member of its cluster: connect to another node")
	}
	self := everybody(q.view.Ring)[i]
	self.CQL = cmp.Or(q.env.CQL, self.CQL)
	self.Internode = cmp.Or(q.env.Internode, self.Internode)
	p := q.locate(ctx, self)
	if !p.at.IsValid() {
		return wire.Errorf(wire.CodeServer, "This node cannot resolve its advertised host %q to an IP address: check advertise.host and advertise.client_host", self.CQL)
	}
	state := "COMPLETED"
	if len(self.Tokens) == 0 {
		state = "IN_PROGRESS"
	}
	q.addNode(self, "local", state, q.env.Cluster(), q.env.Started.Unix(),
		CQLVersion, "5", "org.apache.cassandra.dht."+partitioner, nil,
		p.broadcast.Addr(), int(p.broadcast.Port()), p.broadcast.Addr(), int(p.broadcast.Port()), p.at.Addr(), int(p.at.Port()))
	return nil
}

// peers has no ports, so it has one row for an IP address: nodes that clients tell apart by their
// ports alone are all in peers_v2 only.
func (q *query) peers(ctx context.Context) error {
	keys := map[netip.Addr]bool{}
	forClients := map[netip.Addr]bool{}
	for _, p := range q.others(ctx, q.view) {
		key, ip := p.broadcast.Addr(), p.at.Addr()
		if keys[key] { // nodes reach each other at ports of one address
			key = ip
		}
		if keys[key] || forClients[ip] {
			continue
		}
		keys[key] = true
		forClients[ip] = true
		q.addNode(p.Peer, key, key, ip)
	}
	return nil
}

func (q *query) peersV2(ctx context.Context) error {
	for _, p := range q.others(ctx, q.view) {
		ip, port := p.broadcast.Addr(), int(p.broadcast.Port())
		q.addNode(p.Peer, ip, port, ip, port, p.at.Addr(), int(p.at.Port()))
	}
	return nil
}

// sizes has a row for each token of this node and each table that is not empty here.
func (q *query) sizes(ctx context.Context) error {
	own := q.primary(false)
	return q.eachSize(ctx, func(t *schema.TableView, size Size) { q.addSizes(size, own, t.Keyspace, t.Name) })
}

// tableSizes has those rows too, and others by which each datacenter covers the ring.
func (q *query) tableSizes(ctx context.Context) error {
	own, local := q.primary(false), q.primary(true)
	return q.eachSize(ctx, func(t *schema.TableView, size Size) {
		q.addSizes(size, local, t.Keyspace, t.Name, "local_primary")
		q.addSizes(size, own, t.Keyspace, t.Name, "primary")
	})
}

// primary lists the runs from which a walk comes to this node first: of all, or of its datacenter.
func (q *query) primary(local bool) (own []run) {
	r := q.view.Ring
	self, ok := r.Index(q.env.Self)
	if !ok {
		return nil
	}
	all, first := runs(r), false
	for i := 2*len(all) - 1; i >= 0; i-- { // twice, since walks go round the end
		run := all[i%len(all)]
		if !local || r.Member(run.owner).Datacenter == r.Member(self).Datacenter {
			first = run.owner == self
		}
		if first && i < len(all) {
			own = append(own, run)
		}
	}
	slices.Reverse(own)
	return own
}

// eachSize goes through the tables that are wanted, and not empty here.
func (q *query) eachSize(ctx context.Context, each func(*schema.TableView, Size)) error {
	for _, t := range q.view.OnlineTables() {
		if !q.wants(t.Keyspace) {
			continue
		}
		size, err := q.env.Size(ctx, q.view, t)
		if err != nil {
			return err
		}
		if size.Partitions > 0 {
			each(t, size)
		}
	}
	return nil
}

// addSizes ends a row for each run. Tokens are hashes, so every range is taken to hold as much as the others.
func (q *query) addSizes(size Size, of []run, first ...any) {
	var ranges, told int64 // so far: what rounding leaves over goes to the next row
	for _, run := range of {
		ranges += int64(run.last-run.first) + 1
		count := int64(math.Round(size.Partitions*float64(ranges))) - told
		told += count
		after := max(run.first.First(), token.Min+1) - 1
		q.add(append(first, decimal(after), decimal(run.last.Last()), int64(size.Bytes/size.Partitions), count)...)
	}
}
