package antientropy

import (
	"errors"
	"testing"

	"github.com/dunlindb/dunlin/antientropy/message"
	"github.com/dunlindb/dunlin/internal/kit"
)

// TestFailureAfterDamage: a range has not come if its session broke off, whatever it passed over before.
func TestFailureAfterDamage(t *testing.T) {
	for _, whole := range []bool{false, true} {
		bubble(t, nil, func(t *testing.T, c *cluster, a, b *node) {
			b.apply(t, mutation(kit.Rows, "p", 5, true, 1, 1)...)
			next := refusal(reasonCorrupt, "a head cannot be read")
			c.intercept = func(_, _ int, kind string, _ []byte) (err error) {
				if kind == message.Rows {
					err, next = next, errors.New("the line is cut")
				}
				return err
			}
			s := session{a: a.ae, peer: b.id, whole: whole, subject: a.ae.subject(a.view, shared{a.view.Ring.PlacementName(0), rangeOf("p")})}
			if err := s.run(t.Context()); came(err) {
				t.Errorf("whole %v: the range has come, with %v", whole, err)
			}
		})
	}
}

// TestGravestReason: an error that is passed over, or not logged, does not hide another one.
func TestGravestReason(t *testing.T) {
	for _, c := range []struct{ rows, pull, want string }{
		{reasonFailed, reasonBusy, reasonFailed},
		{reasonBusy, reasonFailed, reasonFailed},
		{reasonCorrupt, reasonPartly, reasonCorrupt},
		{reasonPartly, reasonCorrupt, reasonCorrupt},
		{reasonCorrupt, reasonBusy, reasonBusy},
	} {
		refusals := map[string]error{message.Rows: refusal(c.rows, "no"), message.Pull: refusal(c.pull, "no")}
		bubble(t, nil, func(t *testing.T, cl *cluster, a, b *node) {
			a.apply(t, kit.Rows.Entry("p", 1, 1, "v"))
			b.apply(t, kit.Rows.Entry("p", 2, 1, "v"))
			cl.intercept = func(_, _ int, kind string, _ []byte) error { return refusals[kind] }
			if got := reasonOf(a.session(t, b)); got != c.want {
				t.Errorf("%+v: %s", c, got)
			}
		})
	}
}
