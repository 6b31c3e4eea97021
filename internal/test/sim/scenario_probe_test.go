package sim

import (
	"io"
	"net/http"
	"net/netip"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/dunlindb/dunlin/ring"
)

// probeForData is the response to the chart's default readiness probe; empty if there is none.
func (o *outage) probeForData(machine int) string {
	return o.probeReadiness(machine, "data=true&quorum_once=true")
}

func (o *outage) probeReadiness(machine int, query string) string {
	resp, err := o.client.http.Get("http://" + netip.AddrPortFrom(o.client.nodes[machine], adminPort).String() + "/readyz?" + query)
	if err != nil {
		return ""
	}
	defer resp.Body.Close()
	text, _ := io.ReadAll(resp.Body)
	if (resp.StatusCode == http.StatusOK) != (string(text) == "ready\n") {
		o.t.Errorf("the probe gets %s: %s", resp.Status, text)
	}
	return strings.TrimSpace(string(text))
}

// TestAReplacementFailsTheProbeUntilItIsFull, while it serves clients and the others pass.
func TestAReplacementFailsTheProbeUntilItIsFull(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := newGrowing(t, 4, 3)
		defer o.end()
		const dead, good, fresh = 0, 1, 3
		lost := o.node(dead).Self()
		o.c.Kill(dead, true, 0)
		o.c.Absent(dead)
		time.Sleep(time.Minute)
		if err := replace(t.Context(), o.node(good), lost); err != nil {
			t.Fatal(err)
		}
		o.c.Enter(fresh)
		servedEmpty := false
		for began := time.Now(); o.probeForData(fresh) != "ready"; time.Sleep(50 * time.Millisecond) {
			if said := o.probeForData(good); said != "ready" || time.Since(began) > 5*time.Minute {
				t.Fatalf("after %s a full member says %q, and the replacement %q", time.Since(began), said, o.probeForData(fresh))
			}
			serves, _ := o.client.ready(t.Context(), fresh)
			servedEmpty = servedEmpty || serves && strings.Contains(o.probeForData(fresh), "joining")
		}
		r := o.node(fresh).View().Ring
		if i, _ := r.Index(o.node(fresh).Self()); r.Member(i).State != ring.Normal || !servedEmpty {
			t.Errorf("the probe passes in the state %s; plain /readyz passed before: %v", r.Member(i).State, servedEmpty)
		}
	})
}

// TestQuarantineFailsTheProbe until the rows are restored, which waits for a replica that is down.
func TestQuarantineFailsTheProbe(t *testing.T) {
	skipIfShort(t)
	synctest.Test(t, func(t *testing.T) {
		o := newOutage(t, 3, everyday)
		defer o.end()
		o.fillRotten("all", 0, rottenEvents)
		o.c.Stop(2)
		o.damage(map[int]int{0: 100})
		time.Sleep(time.Minute)
		o.listed(0) // finds the damage
		time.Sleep(time.Minute)
		if serves, why := o.client.ready(t.Context(), 0); !serves || !strings.Contains(o.probeForData(0), "quarantine") {
			t.Errorf("/readyz says %q, and the probe %q", why, o.probeForData(0))
		}
		o.c.Start(2)
		o.awaitWhole(10*time.Minute, 0)
		if said := o.probeForData(0); said != "ready" {
			t.Errorf("after the repair: %q", said)
		}
	})
}

// TestASurvivorPassesTheProbe until it restarts, even if nothing has probed it while it had a quorum.
func TestASurvivorPassesTheProbe(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := newOutage(t, 3, everyday)
		defer o.end()
		const survivor, noQuorum = 0, "that a quorum needs"
		o.restart(survivor)
		o.c.Stop(1)
		o.c.Stop(2)
		time.Sleep(10 * time.Minute)
		if said := o.probeForData(survivor); said != "ready" {
			t.Errorf("the survivor says %q", said)
		}
		if said := o.probeReadiness(survivor, "data=true"); !strings.Contains(said, noQuorum) {
			t.Errorf("the strict probe gets %q", said)
		}

		o.restart(survivor)
		time.Sleep(time.Minute)
		if said := o.probeForData(survivor); !strings.Contains(said, noQuorum) {
			t.Errorf("after a restart without a quorum, the node says %q", said)
		}
		o.c.Start(1)
		time.Sleep(time.Minute)
		if said := o.probeForData(survivor); said != "ready" {
			t.Errorf("with a quorum, the node says %q", said)
		}
	})
}
