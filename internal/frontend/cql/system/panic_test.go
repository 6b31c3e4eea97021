package system

import (
	"context"
	"net/netip"
	"testing"

	"github.com/dunlindb/dunlin/internal/process/panics"
	"github.com/dunlindb/dunlin/internal/test/kit"
)

func TestAPanicInALookupLeavesOutItsPeer(t *testing.T) {
	all := members(3)
	all[1].CQL = "two:9042"
	env := testEnv(t)
	env.Panics = kit.Guard(t, panics.CQL, 1)
	env.LastFound = func(context.Context, string) []netip.Addr { panic("planted") }
	same(t, shown(t, New(env), kit.Cluster(t, all, 1).View(), "system.peers_v2", "native_address"), "10.0.0.3")
}
