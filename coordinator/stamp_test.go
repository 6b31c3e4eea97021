package coordinator

import (
	"errors"
	"testing"
	"time"

	"github.com/dunlindb/dunlin/internal/process/hlc"
)

// A client drops a token that is called invalid, and with it the order of its writes.
func TestANodeThatDistrustsItsClockBlamesNoSessionToken(t *testing.T) {
	paxosTest(t, 3, func(t *testing.T, p *paxosCluster) {
		p.succeeds(0, p.appending("a"), "")
		c := p.nodes[1].coordinator
		session := hlc.FromTime(time.Now().Add(48 * time.Hour))
		read := p.rows(0)
		read.Options.Session = session
		update := p.appending("b")
		update.Write.Session = session

		_, err := c.Update(t.Context(), update)
		if skewed, ok := errors.AsType[*SkewedError](err); !ok || !skewed.Client {
			t.Errorf("an update through a node that trusts its clock: %v", err)
		}

		c.env.Unfit = func() error { return errors.New("this node's clock is over a day past its last run") }
		_, err = c.Update(t.Context(), update)
		if skewed, ok := errors.AsType[*SkewedError](err); !ok || skewed.Client {
			t.Errorf("an update through a node that distrusts its clock: %v", err)
		}
		result, err := c.Read(t.Context(), &read)
		if err != nil {
			t.Fatalf("a read through a node that distrusts its clock: %v", err)
		}
		if got := numbers(t, read.Table, result.Rows)[0]; got != "a" {
			t.Errorf("the read shows %q, want \"a\"", got)
		}
	})
}
