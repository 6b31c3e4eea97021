package membership_test

import (
	"context"
	"errors"
	"net/netip"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/dunlindb/dunlin/internal/test/sim/network"
)

// record is the DNS record of one name. Its answers take turns.
type record struct {
	answers atomic.Pointer[[][]netip.Addr]
	asked   atomic.Int64
}

func (r *record) set(answers ...[]netip.Addr) { r.answers.Store(&answers) }

func (r *record) lookup(context.Context, string) ([]netip.Addr, error) {
	answers := *r.answers.Load()
	if len(answers) == 0 {
		return nil, errors.New("no such host")
	}
	return answers[int(r.asked.Add(1))%len(answers)], nil
}

// withNamedNode starts three nodes, of which the last advertises a name.
func withNamedNode(t *testing.T, dns *record, test func(nodes []*node)) {
	bubble(t, func(t *testing.T) {
		n := network.New(1, network.LAN())
		nodes := []*node{start(t, n, 0, options{}), start(t, n, 1, options{}), start(t, n, 2, options{name: "third.example", lookup: dns.lookup})}
		for _, x := range nodes {
			x.member.SetPeers(peers(3))
		}
		test(nodes)
		stopAll(t, nodes)
	})
}

// staysAlive reports whether all nodes see each other, and no status changes for two minutes.
func staysAlive(nodes []*node) bool {
	began := time.Now()
	time.Sleep(2 * time.Minute)
	for _, x := range nodes {
		for _, y := range nodes {
			if s := x.member.Status(y.id); !s.Alive || s.Since.After(began) {
				return false
			}
		}
	}
	return true
}

var ownAddress, formerAddress = []netip.Addr{hostAddress(2)}, []netip.Addr{hostAddress(7)}

func TestGossipWaitsForItsOwnName(t *testing.T) {
	dns := new(record)
	dns.set()
	withNamedNode(t, dns, func(nodes []*node) {
		time.Sleep(time.Minute)
		if err := nodes[2].member.Unresolved(); err == nil || !strings.Contains(nodes[2].logs.String(), "no such host") {
			t.Errorf("without a record: %v, and the log has %s", err, nodes[2].logs)
		}
		dns.set(ownAddress)
		time.Sleep(15 * time.Second)
		if err := nodes[2].member.Unresolved(); err != nil || !staysAlive(nodes) {
			t.Errorf("the nodes do not stay alive with a record: %v", err)
		}
	})
}

func TestGossipStopsWhileItWaitsForItsName(t *testing.T) {
	dns := new(record)
	dns.set()
	withNamedNode(t, dns, func([]*node) { time.Sleep(time.Second) })
}

func TestGossipCorrectsAStaleAddress(t *testing.T) {
	for _, lag := range []time.Duration{time.Second, 6 * time.Second, 30 * time.Second, 5 * time.Minute} {
		dns := new(record)
		dns.set(formerAddress)
		withNamedNode(t, dns, func(nodes []*node) {
			time.Sleep(lag)
			dns.set(ownAddress)
			time.Sleep(30 * time.Second)
			if !staysAlive(nodes) {
				t.Errorf("live nodes are declared dead after DNS lagged by %s", lag)
			}
		})
	}
}

func TestGossipKeepsAnAddressThatDNSStillHas(t *testing.T) {
	dns := new(record)
	dns.set(ownAddress)
	withNamedNode(t, dns, func(nodes []*node) {
		time.Sleep(15 * time.Second)
		for what, answers := range map[string][][]netip.Addr{
			"an outage of DNS":   nil,
			"a second address":   {{hostAddress(7), hostAddress(2)}},
			"one outdated cache": {ownAddress, formerAddress},
		} {
			dns.set(answers...)
			if !staysAlive(nodes) || nodes[2].member.Unresolved() != nil {
				t.Errorf("%s disturbs gossip", what)
			}
		}
	})
}
