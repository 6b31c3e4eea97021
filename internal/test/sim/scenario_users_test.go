package sim

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/netip"
	"testing"
	"testing/synctest"
	"time"

	"github.com/dunlindb/dunlin/access"
	dunlin "github.com/dunlindb/dunlin/client"
)

// account is a user with the versions of the catalog in which it came and went.
type account struct {
	name, secret   string
	added, dropped uint64
}

// accepts reports whether a node lets a user in.
func (o *outage) accepts(node int, a *account) bool {
	o.t.Helper()
	at := netip.AddrPortFrom(o.client.nodes[node], httpPort)
	r, _ := http.NewRequest(http.MethodHead, fmt.Sprintf("http://%s/v1/streams/s/tail", at), nil) // which asks no replica
	r.SetBasicAuth(a.name, a.secret)
	resp, err := o.client.http.Do(r)
	if err != nil || resp.Body.Close() != nil || resp.StatusCode != 200 && resp.StatusCode != 401 {
		o.t.Fatalf("node %d: %v %v", node, resp, err)
	}
	return resp.StatusCode == 200
}

func (o *outage) changeUser(node int, kind access.Kind, name string, grants ...access.Grant) (dunlin.AccessChanged, error) {
	ctx, cancel := context.WithTimeout(o.t.Context(), 15*time.Second)
	defer cancel()
	return o.node(node).Credentials.ChangeUser(ctx, dunlin.UserChange{Change: access.Change{Kind: kind, Name: name, Grants: grants}})
}

// TestUsersUnderPartitions: users come and go while other nodes are cut off each time. Every node
// accepts exactly those of the version that it has, also alone and after a crash. Those that can be
// reached have a change within a second, and the others are named.
func TestUsersUnderPartitions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o, draw := newOutage(t, 5, everyday), rand.New(rand.NewPCG(1, 16))
		defer o.end()
		if _, err := o.node(0).Credentials.Protect(t.Context()); err != nil {
			t.Fatal(err)
		}
		version := func(node int) uint64 { return o.node(node).View().Version.Number }
		var all []*account
		check := func(nodes ...int) {
			t.Helper()
			for _, i := range nodes {
				for _, a := range all {
					if v := version(i); o.accepts(i, a) != (a.added <= v && (a.dropped == 0 || v < a.dropped)) {
						t.Fatalf("node %d, by version %d, is wrong about %+v", i, v, a)
					}
				}
			}
		}
		for round := range 8 {
			order := draw.Perm(5)
			few, most := order[:1+round%2], order[1+round%2:]
			cut, mend := o.c.blocks(append(o.c.between(few, most), o.c.between(most, few)...))
			cut()
			change := func(kind access.Kind, a *account, grants ...access.Grant) uint64 {
				next, reached := version(most[0])+1, make(chan bool, 1)
				time.AfterFunc(time.Second, func() { reached <- version(most[1]) == next && version(most[2]) == next })
				done, err := o.changeUser(most[0], kind, a.name, grants...)
				if soon := <-reached; err != nil || !soon || len(done.Unreached) != len(few) {
					t.Fatalf("%s: %v; within a second: %v; unreached: %v", kind, err, soon, done.Unreached)
				}
				a.secret += done.Secret
				return next
			}
			a := &account{name: fmt.Sprint("user", round)}
			a.added, all = change(access.AddUser, a, access.Grant{Right: access.Read, On: access.Stream("s")}), append(all, a)
			if round > 0 {
				all[round-1].dropped = change(access.DropUser, all[round-1])
			}
			if _, err := o.changeUser(few[0], access.AddUser, "lonely"); err == nil {
				t.Fatal("a minority has added a user")
			}
			check(order...)
			mend()
			time.Sleep(30 * time.Second)
			if check(order...); version(few[0]) != version(most[0]) {
				t.Fatalf("node %d has not caught up", few[0])
			}
		}
		o.c.each(func(i int) { o.c.Kill(i, true, 0) })
		o.c.Start(3)
		time.Sleep(time.Minute)
		check(3)
	})
}
