package late

import (
	"context"
	"encoding/binary"
	"errors"
	"testing"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/process/panics"
	"github.com/dunlindb/dunlin/internal/test/kit"
	"github.com/dunlindb/dunlin/storage"
)

// faultyContext panics when a lookup asks whether it has ended, which it does while its cursors are open.
type faultyContext struct{ context.Context }

func (faultyContext) Err() error { panic("planted") }

// A peer asks every replica of an event, again and again. So a panic in that read must not end the process.
func TestAPanicInRespondFailsOnlyTheCall(t *testing.T) {
	engine := kit.Engine(t)
	key, value, _, _ := record.NextEntry(kit.Days.Entry("p", 1, 10, "v"))
	k, _ := record.ParseKey(key)
	err := engine.Rewrite(t.Context(), engine.CommitterOf(k.Token.Range()), func(b *storage.Batch) error {
		b.Merge(key, value)
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	n := note{table: k.Table, window: k.Window, token: k.Token, suffix: k.Suffix}
	body := binary.BigEndian.AppendUint64(wire.AppendBytes(nil, n.key()), 10)
	r := NewResolver(Env{Notes: &Notes{Engine: engine}})
	err = kit.Guard(t, panics.Replica, 1).Run(panics.Replica, func() { _, _ = r.Respond(faultyContext{t.Context()}, body) })
	if !errors.Is(err, panics.ErrRecovered) {
		t.Errorf("the call has ended with %v", err)
	}
}
