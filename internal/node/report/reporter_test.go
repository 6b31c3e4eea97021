package report

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/cluster/document"
	"github.com/dunlindb/dunlin/internal/cluster/membership"
	"github.com/dunlindb/dunlin/internal/diagnose/doctor"
	"github.com/dunlindb/dunlin/internal/diagnose/staleness"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/peer/transport"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/process/panics"
	"github.com/dunlindb/dunlin/internal/test/kit"
	"github.com/dunlindb/dunlin/ring"
)

// emptyParts know only of one member that cannot be reached.
type emptyParts struct{ down ring.NodeID }

func (p emptyParts) Reachable(id ring.NodeID) bool        { return id != p.down }
func (emptyParts) Gossiped(ring.NodeID) membership.Status { return membership.Status{} }
func (emptyParts) Status() []transport.PeerStatus         { return nil }
func (emptyParts) Document() *document.Document           { return &document.Document{} }
func (emptyParts) Moved() *document.Moved                 { return nil }
func (emptyParts) Groups() []client.Group                 { return nil }

// TestMembersWithoutAReport has one member for each way to give no report. This node lacks the
// parts that describe it, so that asking itself panics.
func TestMembersWithoutAReport(t *testing.T) {
	const self, hanging, down, refusing = 1, 2, 3, 4
	v := kit.Cluster(t, kit.Members(4), 3).View()
	table := v.Tables()[0].FullName()
	parts := emptyParts{down: kit.Node(down)}
	env := Env{
		Catalog: parts, Roster: parts, Transport: parts, Consumers: parts, Erasures: func() (none doctor.Erasures) { return none },
		Self: kit.Node(self), Physical: time.Now, Now: time.Now, Panics: kit.Guard(t, panics.Admin, 4),
		View: func() *schema.View { return v },
		Call: func(ctx context.Context, to ring.NodeID, kind string, _ []byte) ([]byte, error) {
			if to == kit.Node(refusing) {
				return nil, wire.Refuse("refused", "no")
			}
			<-ctx.Done()
			return nil, ctx.Err()
		},
	}
	panicked := panics.ErrRecovered.Error()
	synctest.Test(t, func(t *testing.T) {
		r := New(env)
		s, err := r.Examine(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		for number, want := range map[int]doctor.Member{
			self:     {Err: panicked},
			hanging:  {Err: "no response within 3s"},
			down:     {Err: "it is not connected"},
			refusing: {Err: "refused: no"},
		} {
			want.Member = kit.Member(number)
			if got := s.Members[number-1]; got != want {
				t.Errorf("the diagnosis has %+v, want %+v", got, want)
			}
		}

		want := []staleness.Member{
			{Err: panicked},
			{Err: "no response within 3s"},
			{Err: "it is not reachable"},
			{Up: true, Err: "refused: no"},
		}
		if c, err := r.Staleness(t.Context(), table, time.Minute); err != nil || !slices.Equal(c.Members, want) {
			t.Errorf("staleness: %+v, %v", c, err)
		}
		if c, err := r.Traffic(t.Context()); err != nil || len(c.Silent) != 4 || len(c.Members) != 0 {
			t.Errorf("traffic: %+v, %v", c, err)
		}
	})
}
