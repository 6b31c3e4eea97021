package pack

import (
	"encoding/binary"
	"fmt"
	"math"
	"os"
	"testing"
	"time"

	"github.com/dunlindb/dunlin/event"
	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/types"
	"github.com/dunlindb/dunlin/ring/token"
)

// The files in testdata/version1 stand for stored data. Never write them again: a new
// version gets a directory of its own. A writer may change its choices, so only reading is pinned.

func goldenFile(t testing.TB, name string) []byte {
	b, err := os.ReadFile("testdata/version1/" + name)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

func goldenPacks(t testing.TB) [][]byte {
	return [][]byte{goldenFile(t, "fast.pack"), goldenFile(t, "small.pack")}
}

// goldenRows use every kind of key, field and column.
func goldenRows() []row {
	rows := []row{{[]byte{}, []byte("not a row")}, {[]byte("not a key, but long"), []byte{0, 1, 0}}}
	makers := []*event.IDs{event.NewIDs(0x1234567), event.NewIDs(0x3abcdef0), event.NewIDs(77)}
	tagged := record.Shape{Table: 8, Clustering: []record.Component{{Type: types.Timestamp}, {Type: types.Text}}}
	newestFirst := record.Shape{Table: 9, Clustering: []record.Component{{Type: types.TimeUUID, Desc: true}}}
	be := binary.BigEndian
	for i := range 24 {
		at := start.Add(time.Duration(i*1000+i*i%7) * time.Millisecond)
		id, millis, written := makers[i*i%5%3].Next(at), be.AppendUint64(nil, uint64(at.UnixMilli())), at.UnixMicro()+int64(i%5)
		data := fmt.Appendf(nil, `{"message":"request %d was served","status":200}`, i*i)
		rows = append(rows, eventRow(fmt.Appendf(nil, "stream-%d", i%2*10), id, []string{"INFO", "ERROR"}[i%2], data, time.UnixMicro(written)))

		live := record.Live(written, 3600, at.Unix()+3600)
		reading := record.Row{Liveness: live}
		for j, value := range [][]byte{
			be.AppendUint64(nil, math.Float64bits(float64(2137+i)/100)),
			be.AppendUint32(nil, math.Float32bits(float32(i-9)/10)),
			be.AppendUint16(nil, uint16(i-5)),
		} {
			reading.Cells = append(reading.Cells, record.Cell{Column: uint16(3 + j), Timestamp: written, TTL: live.TTL, Expiry: live.Expiry, Value: value})
		}
		rows = append(rows, row{keyOf(&sensorShape, []byte("sensor"), millis), reading.Append(nil)})
		if i%8 > 0 {
			continue
		}
		edited := record.Row{Deletion: record.Deletion{Timestamp: written - 9, Seconds: at.Unix()}, Cells: []record.Cell{
			{Column: 3, Timestamp: written, Tombstone: true, Expiry: at.Unix()},
			{Column: 4, Timestamp: written - 1, Hashed: true, TTL: 5, Expiry: 6, Value: []byte("12345678")},
			{Column: 300, Timestamp: written, Path: data[:i+1], Value: make([]byte, i+1)},
		}}
		rows = append(rows,
			row{keyOf(&tagged, []byte("p"), millis, data[:i]), edited.Append(nil)},
			row{keyOf(&newestFirst, []byte("p"), id[:]), reading.Append(nil)})
	}
	return sorted(rows)
}

func goldenTokens() (tokens []token.Token) {
	for i := range 100 {
		tokens = append(tokens, token.Of(fmt.Appendf(nil, "stream-%d", i)))
	}
	return tokens
}

func TestStoredPacksAreRead(t *testing.T) {
	for _, b := range goldenPacks(t) {
		checkPacks(t, &Pack{}, [][]byte{b}, goldenRows())
	}
}
