package httpapi

import (
	"bufio"
	"fmt"
	"math/rand/v2"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/klauspost/compress/s2"
)

// All shippers send the first half of their bodies, and a moment later the second. The compressed
// bodies alone would fill the memory, so a push that asked for more would be refused.
func TestBurstOfPushesIsQueued(t *testing.T) {
	draw := rand.New(rand.NewPCG(1, 2))
	lines := make([]string, 200)
	for i := range lines {
		for range 10 {
			lines[i] += fmt.Sprintf("%x%s", draw.Uint64(), strings.Repeat("x", 48))
		}
	}
	block := s2.EncodeSnappy(nil, pushProto(`{app="cart"}`, lines...))
	small := s2.EncodeSnappy(nil, pushProto(`{app="cart"}`, lines[:50]...))
	zipped := packed("gzip", []byte(pushJSON(cartJSON, lines...)))
	configure := func(c *Config) {
		c.MemoryBytes = 1 << 20
		c.MaxFuture = 30 * 365 * 24 * time.Hour // virtual time begins in 2000
	}
	for name, rest := range map[string]string{
		"snappy":  fmt.Sprintf("Content-Length: %d\r\n\r\n%s", len(block), block),
		"chunked": fmt.Sprintf("Transfer-Encoding: chunked\r\n\r\n%x\r\n%s\r\n0\r\n\r\n", len(block), block),
		"small":   fmt.Sprintf("Transfer-Encoding: chunked\r\n\r\n%x\r\n%s\r\n0\r\n\r\n", len(small), small),
		"gzip":    fmt.Sprintf("Content-Encoding: gzip\r\nContent-Length: %d\r\n\r\n%s", len(zipped), zipped),
	} {
		t.Run(name, func(t *testing.T) {
			inCrowd(t, configure, func(t *testing.T, _ *front, l *pipeListener) {
				var shippers sync.WaitGroup
				for range 40 {
					shippers.Go(func() { pushInHalves(t, l, pushRoute+" HTTP/1.1\r\nHost: 127.0.0.1\r\n"+rest) })
				}
				shippers.Wait()
			})
		})
	}
}

func pushInHalves(t *testing.T, l *pipeListener, request string) {
	conn, err := l.dial(t.Context(), "", "")
	if err != nil {
		t.Error(err)
		return
	}
	defer conn.Close()
	fmt.Fprint(conn, request[:len(request)/2])
	time.Sleep(10 * time.Millisecond)
	fmt.Fprint(conn, request[len(request)/2:])
	response, err := http.ReadResponse(bufio.NewReader(conn), nil)
	if err != nil || response.StatusCode != http.StatusNoContent {
		t.Errorf("%+v, %v", response, err)
	}
}
