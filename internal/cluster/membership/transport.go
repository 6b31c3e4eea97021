package membership

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/dunlindb/dunlin/internal/process/bounds"
	"github.com/dunlindb/dunlin/internal/process/conc"
	"github.com/dunlindb/dunlin/internal/process/resolver"
)

const (
	// streamTimeout bounds a whole push/pull, and a dial.
	streamTimeout = 10 * time.Second
	dialTimeout   = 3 * time.Second
	// headerTimeout bounds the arrival of a stream's first message.
	headerTimeout = 5 * time.Second
	// maxStreams bounds the streams from outside that are served at once. A healthy node
	// has one or two.
	maxStreams = 64
	// maxPacketBytes is more than members send in a packet, which is some 1,400. What is
	// longer is cut off, and refused by that: to look at the whole would cost strangers nothing.
	maxPacketBytes = 4 << 10
	// acceptPause follows a failed accept or receive, so that a broken socket
	// does not spin.
	acceptPause = 100 * time.Millisecond
)

// transport carries memberlist's packets and streams over a Network, and lets
// in only what is sealed with the cluster's key.
type transport struct {
	network Network
	auth    *authenticator
	metrics *metrics
	log     *limitedLog

	inbound  *bounds.Lobby // streams from outside
	listener net.Listener
	socket   net.PacketConn
	packets  chan *memberlist.Packet
	streams  chan net.Conn

	ctx    context.Context // ends when the transport closes
	cancel context.CancelFunc
	owned  sync.WaitGroup

	mu    sync.Mutex                // guards the fields below
	conns map[*trackedConn]struct{} // open streams, in and out
	gone  bool                      // closed: no more conns
}

func newTransport(cfg Config, network Network, auth *authenticator, m *metrics, lines *limitedLog) (*transport, error) {
	listener, err := network.Listen(cfg.Listen)
	if err != nil {
		return nil, fmt.Errorf("membership: listen: %w", err)
	}
	socket, err := network.ListenPacket(cfg.Listen)
	if err != nil {
		_ = listener.Close()
		return nil, fmt.Errorf("membership: listen for packets: %w", err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	made := &transport{
		network: network, auth: auth, metrics: m, log: lines,
		listener: listener, socket: socket,
		packets: make(chan *memberlist.Packet), streams: make(chan net.Conn),
		ctx: ctx, cancel: cancel,
		conns: make(map[*trackedConn]struct{}),
	}
	made.inbound = bounds.NewLobby(maxStreams, func(from net.Addr) {
		made.refuse("stream", from, refuse(reasonTooMany, "too many streams are open, and this was the oldest"))
	})
	return made, nil
}

// resolve turns "host:port" into IP addresses with the port, by a lookup if it must;
// IPv4 addresses come first.
func resolve(ctx context.Context, lookup resolver.LookupFunc, address string) ([]netip.AddrPort, error) {
	if addr, err := netip.ParseAddrPort(address); err == nil {
		return []netip.AddrPort{addr}, nil
	}
	host, portText, err := net.SplitHostPort(address)
	if err != nil {
		return nil, err
	}
	port, err := strconv.ParseUint(portText, 10, 16)
	if err != nil {
		return nil, fmt.Errorf("address %s: port: %w", address, err)
	}
	ips, err := lookup(ctx, host)
	if err != nil {
		return nil, err
	}
	var v4, v6 []netip.AddrPort
	for _, ip := range ips {
		if ip = ip.Unmap(); ip.Is4() {
			v4 = append(v4, netip.AddrPortFrom(ip, uint16(port)))
		} else {
			v6 = append(v6, netip.AddrPortFrom(ip, uint16(port)))
		}
	}
	return append(v4, v6...), nil
}

// start begins to receive.
func (t *transport) start() {
	t.owned.Go(t.receive)
	t.owned.Go(t.accept)
}

// receive passes on the packets that are sealed with the cluster's key.
func (t *transport) receive() {
	buf := make([]byte, maxPacketBytes)
	var scratch []byte
	for {
		n, from, err := t.socket.ReadFrom(buf)
		if err != nil {
			if !t.again(err) {
				return
			}
			continue
		}
		t.metrics.receivedBytes.WithLabelValues("packet").Add(float64(n))
		var r *refusal
		if scratch, r = t.auth.checkPacket(buf[:n], scratch); r != nil {
			t.refuse("packet", from, r)
			continue
		}
		p := &memberlist.Packet{Buf: append([]byte(nil), buf[:n]...), From: from, Timestamp: time.Now()}
		select {
		case t.packets <- p:
		case <-t.ctx.Done():
			return
		}
	}
}

// accept takes in streams, each checked on a goroutine of its own.
func (t *transport) accept() {
	for {
		conn, err := t.listener.Accept()
		if err != nil {
			if !t.again(err) {
				return
			}
			continue
		}
		c, ok := t.track(conn, t.inbound.Enter(conn))
		if !ok {
			_ = c.Close()
			continue
		}
		t.owned.Go(func() { t.admit(c) })
	}
}

// again reports whether to go on after an error of the sockets.
func (t *transport) again(err error) bool {
	if t.ctx.Err() != nil || errors.Is(err, net.ErrClosed) {
		return false
	}
	t.log.warn("gossip socket error", "error", err)
	return conc.Sleep(t.ctx, acceptPause) == nil
}

// admit hands a stream to memberlist once its first message has proved to be
// sealed with the cluster's key. Every exchange consists of one message each way.
func (t *transport) admit(c *trackedConn) {
	_ = c.SetReadDeadline(time.Now().Add(headerTimeout))
	message, r := t.auth.readStream(c)
	if r == errTLS {
		// A joining node retries a connection that just closes, since a proxy closes it too while
		// the member is down. A response that is not TLS tells it that the port is wrong.
		_ = c.SetWriteDeadline(time.Now().Add(headerTimeout))
		_, _ = io.WriteString(c, "this port is for gossip\n")
	}
	if r != nil {
		t.refuse("stream", c.RemoteAddr(), r)
		_ = c.Close()
		return
	}
	c.replay = message
	select {
	case t.streams <- c:
	case <-t.ctx.Done():
		_ = c.Close()
	}
}

func (t *transport) refuse(kind string, from net.Addr, r *refusal) {
	t.metrics.refused.WithLabelValues(kind, r.reason).Inc()
	t.log.warn("refused a gossip "+kind, "from", from, "reason", r.detail)
}

// WriteTo sends a packet and returns when it was sent.
func (t *transport) WriteTo(b []byte, address string) (time.Time, error) {
	addr, err := netip.ParseAddrPort(address)
	if err != nil {
		return time.Time{}, fmt.Errorf("gossip to %s: %w", address, err)
	}
	if _, err := t.socket.WriteTo(b, net.UDPAddrFromAddrPort(addr)); err != nil {
		return time.Time{}, err
	}
	t.metrics.sentBytes.WithLabelValues("packet").Add(float64(len(b)))
	return time.Now(), nil
}

// PacketCh returns the packets from outside.
func (t *transport) PacketCh() <-chan *memberlist.Packet { return t.packets }

// StreamCh returns the streams from outside.
func (t *transport) StreamCh() <-chan net.Conn { return t.streams }

// dial opens a stream.
func (t *transport) dial(ctx context.Context, address string, timeout time.Duration) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, min(timeout, dialTimeout))
	defer cancel()
	conn, err := t.network.Dial(ctx, address)
	if err != nil {
		return nil, err
	}
	c, ok := t.track(conn, nil)
	if !ok {
		_ = c.Close()
		return nil, net.ErrClosed
	}
	return c, nil
}

// close ends all sockets and streams and waits for the receiving goroutines.
// It may be called more than once.
func (t *transport) close() {
	t.cancel()
	_ = t.listener.Close()
	_ = t.socket.Close()
	t.mu.Lock()
	t.gone = true
	t.mu.Unlock()
	t.closeStreams()
	t.owned.Wait()
}

func (t *transport) closeStreams() {
	t.mu.Lock()
	open := slices.Collect(maps.Keys(t.conns))
	t.mu.Unlock()
	for _, c := range open {
		_ = c.Close()
	}
}

// track remembers an open stream, so that close reaches it. It reports false
// if the transport is closed.
func (t *transport) track(conn net.Conn, place *bounds.Guest) (*trackedConn, bool) {
	c := &trackedConn{Conn: conn, transport: t, place: place, left: maxStreamBytes}
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.gone {
		return c, false
	}
	t.conns[c] = struct{}{}
	return c, true
}

func (t *transport) forget(c *trackedConn) {
	t.mu.Lock()
	defer t.mu.Unlock()
	delete(t.conns, c)
}

// trackedConn is a stream that the transport knows of. It gives back the
// message that was read to check it, and bounds what is read in all.
type trackedConn struct {
	net.Conn
	transport *transport
	place     *bounds.Guest // of a stream from outside
	replay    []byte
	left      int // bytes that may still be read
}

func (c *trackedConn) Read(p []byte) (int, error) {
	if len(c.replay) > 0 {
		n := copy(p, c.replay)
		c.replay = c.replay[n:]
		return n, nil
	}
	if c.left <= 0 {
		return 0, fmt.Errorf("gossip stream: more than %d bytes: %w", maxStreamBytes, io.ErrUnexpectedEOF)
	}
	n, err := c.Conn.Read(p[:min(len(p), c.left)])
	c.left -= n
	c.transport.metrics.receivedBytes.WithLabelValues("stream").Add(float64(n))
	return n, err
}

func (c *trackedConn) Write(p []byte) (int, error) {
	n, err := c.Conn.Write(p)
	c.transport.metrics.sentBytes.WithLabelValues("stream").Add(float64(n))
	return n, err
}

func (c *trackedConn) Close() error {
	c.transport.forget(c)
	if c.place != nil {
		c.place.Leave()
	}
	return c.Conn.Close()
}
