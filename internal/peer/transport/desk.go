package transport

import (
	"net"
	"sync"
	"time"
)

// desk is where handshakes with those who connect are computed: one at a time, and for half
// of the time none. So strangers cost half a core at most.
type desk struct {
	place chan struct{} // capacity 1
	since time.Time     // the fields below belong to who has the place
	owed  time.Duration // of rest
}

// restMin is what is rested at once: shorter pauses would take longer than they should.
const restMin = 5 * time.Millisecond

func newDesk() *desk { return &desk{place: make(chan struct{}, 1)} }

// visitor is a connection that is at the desk during its handshake, but not while it waits for
// the other end. Close ends its wait for a turn too.
type visitor struct {
	net.Conn
	desk     *desk
	at, over bool // belong to who shakes hands
	close    sync.Once
	gone     chan struct{}
}

func (d *desk) visit(c net.Conn) *visitor {
	return &visitor{Conn: c, desk: d, gone: make(chan struct{})}
}

// Read implements net.Conn.
func (v *visitor) Read(b []byte) (int, error) {
	if v.over {
		return v.Conn.Read(b)
	}
	v.leave()
	n, err := v.Conn.Read(b)
	if err != nil {
		return n, err
	}
	select {
	case v.desk.place <- struct{}{}:
		v.at, v.desk.since = true, time.Now()
		return n, nil
	case <-v.gone:
		return 0, net.ErrClosed
	}
}

func (v *visitor) leave() {
	if !v.at {
		return
	}
	d := v.desk
	if d.owed += time.Since(d.since); d.owed >= restMin {
		time.Sleep(d.owed)
		d.owed = 0
	}
	v.at = false
	<-d.place
}

// finish says that the handshake is over.
func (v *visitor) finish() {
	v.leave()
	v.over = true
}

// Close implements net.Conn.
func (v *visitor) Close() error {
	v.close.Do(func() { close(v.gone) })
	return v.Conn.Close()
}
