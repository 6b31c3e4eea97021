package systems

import (
	"context"
	"strconv"
	"strings"
	"sync/atomic"

	"github.com/dunlindb/dunlin/internal/bench"
	"github.com/dunlindb/dunlin/internal/bench/eventgen"
)

// payload is what the events of a load hold.
type payload int

const (
	logEvents     payload = iota // of the request's stream
	randomEvents                 // text that no system can compress well
	scatteredLogs                // log events, each of any of 100,000 streams
)

// logTarget writes log events in place of the data that it is given.
type logTarget struct{ bench.Target }

// logsWritten numbers the log events of all systems, so that no system gets one twice.
var logsWritten atomic.Int64

func (t logTarget) Append(ctx context.Context, stream string, data [][]byte) (int, error) {
	const eventBytes = 300 // above the mean
	number, _ := strconv.Atoi(strings.TrimPrefix(stream, "bench/"))
	count := int64(len(data))
	first := logsWritten.Add(count) - count
	text, events := make([]byte, 0, count*eventBytes), make([][]byte, count)
	for i := range count {
		start := len(text)
		text, _ = eventgen.Logs{Seed: 1}.AppendDataIn(text, first+i, number)
		events[i] = text[start:len(text):len(text)]
	}
	return t.Target.Append(ctx, stream, events)
}
