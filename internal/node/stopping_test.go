package node

import (
	"errors"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/dunlindb/dunlin/internal/diagnose/diskwatch"
)

// lineWriter blocks until each line of a log is received.
type lineWriter chan string

func (w lineWriter) Write(p []byte) (int, error) {
	w <- string(p)
	return len(p), nil
}

func TestStopWatchReportsAndEndsAStop(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		lines, fatal := make(lineWriter), make(chan error)
		n := &Node{
			cfg: DefaultConfig(), env: Env{Fatal: func(err error) { fatal <- err }},
			diskWatch: diskwatch.New(), log: slog.New(slog.NewTextHandler(lines, nil)),
		}
		w := n.newStopWatch()
		began := time.Now()
		w.begin()
		w.await("hints")
		if line := <-lines; !strings.Contains(line, `msg="still stopping" waiting_for=hints took=10s exits_in=35s`) {
			t.Errorf("the log has %s", line)
		}

		// Nobody receives the next line, as if the log were on the disk that hangs.
		w.await("storage")
		defer n.diskWatch.Begin(&diskwatch.Operation{Kind: "sync", Path: "/data/x"}).End()
		err := <-fatal
		if took := time.Since(began); took != 45*time.Second || !errors.Is(err, ErrStopOverdue) ||
			!strings.HasSuffix(err.Error(), "waits for storage; the sync of /data/x has been pending for 35s") {
			t.Errorf("after %s: %v", took, err)
		}
		<-lines
		w.end()
	})
}
