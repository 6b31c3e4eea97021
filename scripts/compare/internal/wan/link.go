package wan

import (
	"bytes"
	"os"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"
)

// A link holds several times what the windows of its TCP connections allow.
const (
	queueBytes   = 64 << 20
	queuePackets = 32 << 10
)

// link carries packets in one direction, in order.
type link struct {
	to     *os.File
	delay  time.Duration
	queue  chan packet
	queued atomic.Int64 // bytes
	closed chan struct{}
	// timer is a timerfd. Go's own timers wake an idle process up to a millisecond late.
	timer *os.File
}

type packet struct {
	data []byte
	due  time.Time
}

func newLink(to *os.File, delay time.Duration) (*link, error) {
	fd, err := unix.TimerfdCreate(unix.CLOCK_MONOTONIC, unix.TFD_CLOEXEC|unix.TFD_NONBLOCK)
	if err != nil {
		return nil, os.NewSyscallError("timerfd_create", err)
	}
	timer := os.NewFile(uintptr(fd), "timerfd")
	return &link{to: to, delay: delay, queue: make(chan packet, queuePackets), closed: make(chan struct{}), timer: timer}, nil
}

func (l *link) close() {
	close(l.closed)
	_ = l.timer.Close()
}

// send queues a copy of a packet, and reports whether there was room. A link without a delay queues
// its packets too, so that it costs about the same CPU.
func (l *link) send(data []byte) bool {
	if l.queued.Add(int64(len(data))) <= queueBytes {
		select {
		case l.queue <- packet{bytes.Clone(data), time.Now().Add(l.delay)}:
			return true
		default:
		}
	}
	l.queued.Add(-int64(len(data)))
	return false
}

// deliver writes each packet when it is due, until the link is closed.
func (l *link) deliver() {
	for {
		select {
		case p := <-l.queue:
			if l.sleepUntil(p.due) != nil {
				return
			}
			_, _ = l.to.Write(p.data) // TCP repeats what is lost
			l.queued.Add(-int64(len(p.data)))
		case <-l.closed:
			return
		}
	}
}

func (l *link) sleepUntil(due time.Time) error {
	wait := time.Until(due)
	if wait <= 0 {
		return nil
	}
	raw, err := l.timer.SyscallConn()
	if err != nil {
		return err
	}
	closed := raw.Control(func(fd uintptr) {
		err = unix.TimerfdSettime(int(fd), 0, &unix.ItimerSpec{Value: unix.NsecToTimespec(int64(wait))}, nil)
	})
	if closed != nil {
		return closed
	}
	if err != nil {
		return err
	}
	var expirations [8]byte
	_, err = l.timer.Read(expirations[:])
	return err
}
