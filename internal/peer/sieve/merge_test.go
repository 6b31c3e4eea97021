package sieve

import (
	"testing"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/test/kit"
)

// FuzzMerge: whatever replicas answer, only what can be read is sent to others as a repair. What
// is merged is held against a model in package coordinator.
func FuzzMerge(f *testing.F) {
	part := func(head []byte, timestamp int64) []byte {
		b := record.AppendEntry([]byte{byte(Partition)}, []byte("p"), head)
		return record.AppendEntry(append(b, byte(Row)), kit.Days.Suffix(1), kit.Fragment(timestamp, "v"))
	}
	deleted := record.Head{Deletion: record.Deletion{Timestamp: 1, Seconds: 1}}
	f.Add(part(nil, 1), part(deleted.Append(nil), 2), false)
	f.Add(part(nil, 1), part([]byte("no head"), 2), true)
	table := &schema.TableView{Table: &kit.Days.Table, Shape: kit.Days.Shape()}
	q := wire.ScanRequest{Limit: wire.ScanCost{Rows: 3, Bytes: 1000}, Filter: []wire.Condition{{Column: 2, Op: uint8(schema.Greater), Values: [][]byte{{}}}}}
	f.Fuzz(func(t *testing.T, a, b []byte, open bool) {
		end := wire.ScanPosition{Partition: []byte("p"), Suffix: kit.Days.Suffix(2)}
		raw := []Found{{&wire.ScanPart{Entries: a, End: end}, open}, {&wire.ScanPart{Entries: b}, false}}
		_, _ = Merge(t.Context(), table, q, raw, func(_ int, key, fragment []byte) {
			k, err := record.ParseKey(key)
			switch {
			case err != nil:
			case k.Space == record.SpaceHeads:
				err = record.DecodeHead(fragment, new(record.Head))
			default:
				err = record.DecodeRow(fragment, new(record.Row))
			}
			if err != nil {
				t.Errorf("%x: %x: %v", key, fragment, err)
			}
		})
	})
}
