package pack

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/ring/token"
)

// packOfEvents has lasting, expiring and deleted rows of three streams.
func packOfEvents(t *testing.T) []byte {
	var w Writer
	for i := range int64(60) {
		name := fmt.Appendf(nil, "stream-%d", i/20)
		key := record.AppendPartition(record.AppendWindowPrefix(nil, 1, uint32(i/20)), token.Of(name), name)
		key = binary.BigEndian.AppendUint64(append(key, 0x40), uint64(1<<60+uuidEpoch+i*i))
		key = append(binary.BigEndian.AppendUint64(key, uint64(i)), 0x38)
		ttl := uint32(i % 2)
		row := record.Row{Liveness: record.Live(i+1, ttl, int64(ttl)*i)}
		row.Cells = []record.Cell{{Column: 4, Timestamp: i + 1, TTL: ttl, Expiry: row.Liveness.Expiry, Value: fmt.Appendf(nil, "event %d", i*i)}}
		if i%7 == 0 {
			row = record.Row{Deletion: record.Deletion{Timestamp: 1, Seconds: 1}}
		}
		if err := w.Add(key, row.Append(nil)); err != nil {
			t.Fatal(err)
		}
	}
	return w.Finish(nil, Fast)
}

// readAllColumns returns the first error.
func readAllColumns(c *Columns, encoded []byte) error {
	if !c.Open(encoded, 0x40, 0x38) {
		return ErrCorrupt
	}
	rows := make([]uint16, c.Header.Rows)
	for i := range rows {
		rows[i] = uint16(i)
	}
	var errs [7]error
	_, errs[0] = c.Times()
	_, errs[1] = c.Rests()
	_, errs[2] = c.Partitions()
	_, errs[3] = c.AppendIrregular(nil, rows, 30)
	_, errs[4] = c.Cells(nil, rows, 4)
	_, errs[5] = c.Value(len(rows) - 1)
	_, errs[6] = c.KeepMatches(rows, 4, wordSet([]byte("event")))
	return errors.Join(errs[:]...)
}

func TestColumnsOfDamagedPacks(t *testing.T) {
	sound, rng := packOfEvents(t), rand.New(rand.NewPCG(1, 2))
	var c Columns
	refused := 0
	for range 20_000 {
		damaged := bytes.Clone(sound)
		for range 1 + rng.IntN(3) {
			damaged[rng.IntN(len(damaged))] ^= byte(1 + rng.IntN(255))
		}
		switch err := readAllColumns(&c, damaged); {
		case errors.Is(err, ErrCorrupt):
			refused++
		case err != nil:
			t.Fatal(err)
		}
	}
	if err := readAllColumns(&c, sound); err != nil || refused == 0 {
		t.Errorf("after %d refusals the sound pack has the error %v", refused, err)
	}
}
