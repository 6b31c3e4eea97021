package node

import (
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/dunlindb/dunlin/hinted"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/peer/transport"
	"github.com/dunlindb/dunlin/ring"
)

// The label names avoid cluster, node and version. Scrape configurations often attach those to
// their targets, and Prometheus then renames the target's own.
var (
	clusterInfoDesc = prometheus.NewDesc("dunlin_cluster_info",
		"Always 1. The labels give the node's cluster and id, and are empty until it is a member. Alerts and the dashboard join on it.",
		[]string{"cluster_name", "cluster_id", "node_id"}, nil)
	votersDesc = describeCluster("voters",
		"Members that vote on changes of the catalog.")
	liveVotersDesc = describeCluster("live_voters",
		"Voters that this node considers alive. Members, schema and users can change only while they are a majority.")
	shortagesDesc = describeCluster("replica_shortages",
		"Keyspaces that need more replicas than there are nodes, counted once for each datacenter.")
	changingDesc = describeCluster("topology_changing",
		"1 while a topology change is in progress, else 0.")
	peerInfoDesc = describePeer("info",
		"Always 1, for each member including this node. Join on peer to add the internode address to other metrics.")
	peerUpDesc = describePeer("up",
		"1 if this node considers the member alive, as dunlin status does, else 0.")
	peerHintBytesDesc = describePeer("hint_bytes",
		"Bytes of the hints that this node stores for the member.")
	peerHintAgeDesc = describePeer("hint_age_seconds",
		"Age of the oldest hint that this node stores for the member; 0 if there is none.")
)

func describeCluster(name, help string) *prometheus.Desc {
	return prometheus.NewDesc("dunlin_cluster_"+name, help, nil, nil)
}

func describePeer(name, help string) *prometheus.Desc {
	return prometheus.NewDesc("dunlin_peer_"+name, help, []string{"peer", "address"}, nil)
}

// clusterCollector exports which cluster a node belongs to, and how it sees that cluster and each member.
type clusterCollector struct{ n *Node }

// Describe implements prometheus.Collector.
func (clusterCollector) Describe(to chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{
		clusterInfoDesc, votersDesc, liveVotersDesc, shortagesDesc, changingDesc,
		peerInfoDesc, peerUpDesc, peerHintBytesDesc, peerHintAgeDesc,
	} {
		to <- d
	}
}

// Collect implements prometheus.Collector.
func (c clusterCollector) Collect(to chan<- prometheus.Metric) {
	n := c.n
	v := n.View()
	doc := n.catalog.Document()
	if v == nil || doc == nil {
		to <- constGauge(clusterInfoDesc, 1, "", "", "")
		return
	}
	to <- constGauge(clusterInfoDesc, 1, doc.Name, v.Cluster.String(), n.Self().String())
	to <- constGauge(shortagesDesc, float64(len(doc.Shortages(false))))
	to <- constGauge(changingDesc, oneIf(v.Ring.Change() != nil))
	c.collectMembers(to, v)
}

func (c clusterCollector) collectMembers(to chan<- prometheus.Metric, v *schema.View) {
	n := c.n
	hints := map[ring.NodeID]hinted.TargetStatus{}
	if n.Healing.hints != nil {
		for _, s := range n.Healing.hints.Status() {
			hints[s.Target] = s
		}
	}
	var voters, liveVoters float64
	for i := range v.Ring.Members() {
		m := v.Ring.Member(uint16(i))
		id := m.ID.String()
		address := n.transport.Where(transport.Peer{ID: m.ID, Address: m.Internode})
		up := oneIf(n.peers.AliveOrSelf(m.ID))
		if m.Voter {
			voters++
			liveVoters += up
		}
		held := hints[m.ID]
		to <- constGauge(peerInfoDesc, 1, id, address)
		to <- constGauge(peerUpDesc, up, id, address)
		to <- constGauge(peerHintBytesDesc, float64(held.Plain.Bytes+held.Counted.Bytes), id, address)
		to <- constGauge(peerHintAgeDesc, oldestHintAge(held, n.wall.Now()).Seconds(), id, address)
	}
	to <- constGauge(votersDesc, voters)
	to <- constGauge(liveVotersDesc, liveVoters)
}

func oneIf(is bool) float64 {
	if is {
		return 1
	}
	return 0
}

func oldestHintAge(s hinted.TargetStatus, now time.Time) (age time.Duration) {
	for _, oldest := range []time.Time{s.Plain.Oldest, s.Counted.Oldest} {
		if !oldest.IsZero() {
			age = max(age, now.Sub(oldest))
		}
	}
	return age
}

// constGauge repairs label values that are not UTF-8: one would fail the whole scrape, and some
// come from the configuration.
func constGauge(d *prometheus.Desc, value float64, labels ...string) prometheus.Metric {
	for i, label := range labels {
		labels[i] = strings.ToValidUTF8(label, "\uFFFD")
	}
	return prometheus.MustNewConstMetric(d, prometheus.GaugeValue, value, labels...)
}
