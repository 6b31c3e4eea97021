package sim

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/dunlindb/dunlin/internal/node"
)

// TestClusterWithTLS runs the real nodes with the handshake that they have outside: in all
// other runs the network vouches for their keys.
func TestClusterWithTLS(t *testing.T) {
	skipIfShort(t)
	launch := func(e Env) (Node, error) {
		env := nodeEnv(e)
		env.Handshake = nil
		return node.Open(nodeConfig(e), env)
	}
	var r Report
	synctest.Test(t, func(*testing.T) {
		o := DefaultOptions(1, launch)
		o.Length, o.Kinds = 5*time.Minute, []Kind{Crash, Restart, Pause, Partition, OneWay, Degrade}
		r = Run(o)
	})
	if len(r.Problems)+len(r.Violations) > 0 || r.Acknowledged() < 100 || r.Network.Resets == 0 {
		t.Errorf("problems: %v; violations: %v; %v", r.Problems, r.Violations, r)
	}
}
