package batchlog

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/internal/test/kit"
)

// fullDisk has a little less than the default reserve free.
type fullDisk struct{ vfs.FS }

func (fullDisk) GetDiskUsage(string) (vfs.DiskUsage, error) {
	return vfs.DiskUsage{AvailBytes: 250 << 20, TotalBytes: 1 << 30}, nil
}

// TestFullDiskTakesWhatFreesSpace: a batch that only deletes.
func TestFullDiskTakesWhatFreesSpace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		engine := kit.Open(t, fullDisk{vfs.NewMem()}, kit.Store())
		h := &holder{close: engine.Close}
		var err error
		h.Log, err = New(Config{Batches: 3, Bytes: 1000, BufferBytes: 300},
			Env{Store: engine.Hints(), Finish: h.finish, Logger: kit.Logger(), Registerer: prometheus.NewRegistry()})
		if err != nil {
			t.Fatal(err)
		}
		h.run(t)
		defer h.end(t)
		hold := func(born hlc.Timestamp, row record.Row) wire.Verdict {
			g := group(born, 0)
			g.Entries = record.AppendEntry(nil, record.AppendWindowPrefix(nil, 7, 0), row.Append(nil))
			heard := make(wire.Verdicts, 1)
			h.Hold(g, time.Now().Add(time.Second), heard, 0)
			return <-heard
		}
		if v := hold(10, record.Row{Liveness: record.Liveness{Timestamp: 1}}); v.Reason != wire.ReasonDiskFull {
			t.Errorf("a batch that inserts: %+v", v)
		}
		if v := hold(11, record.Row{Deletion: record.Deletion{Timestamp: 1, Seconds: 1}}); v.Code != wire.OK {
			t.Errorf("a batch that deletes: %+v", v)
		}
		if h.Held() != 1 {
			t.Errorf("%d batches are held, want 1", h.Held())
		}
	})
}
