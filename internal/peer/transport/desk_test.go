package transport

import (
	"net"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// chatty is a connection on which something can always be read.
type chatty struct{ net.Conn }

func (chatty) Read([]byte) (int, error) { return 1, nil }
func (chatty) Close() error             { return nil }

// TestHandshakesTakeHalfACore: however many come, for half of the time none is computed. Who
// has lost its place does not wait for a turn.
func TestHandshakesTakeHalfACore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newDesk()
		began := time.Now()
		var all sync.WaitGroup
		for range 50 {
			all.Go(func() {
				v := d.visit(chatty{})
				defer v.finish()
				for range 2 {
					if _, err := v.Read(nil); err != nil {
						t.Error(err)
					}
					time.Sleep(restMin / 5) // it is computed
				}
			})
		}
		all.Wait()
		if took := time.Since(began); took != 40*restMin {
			t.Errorf("%v of work are done in %v", 20*restMin, took)
		}
		busy, late := d.visit(chatty{}), d.visit(chatty{})
		if _, err := busy.Read(nil); err != nil {
			t.Error(err)
		}
		all.Go(func() {
			if _, err := late.Read(nil); err == nil {
				t.Error("it has a turn, and is closed")
			}
		})
		synctest.Wait()
		late.Close()
		all.Wait()
		busy.finish()
	})
}
