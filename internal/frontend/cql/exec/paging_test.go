package exec

import (
	"bytes"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"hash/crc32"
	"slices"
	"testing"

	"github.com/dunlindb/dunlin/internal/frontend/cql/plan"
	"github.com/dunlindb/dunlin/internal/frontend/cql/wire"
	"github.com/dunlindb/dunlin/internal/model/schema"
)

func selectOf(text byte, table uint32) *bound {
	s := &plan.Select{Table: &schema.TableView{Table: &schema.Table{ID: table}}}
	return &bound{statement: &statement{id: id{text}}, planned: &planned{Plan: &plan.Plan{Select: s}}}
}

var somePosition = plan.Position{Partition: []byte("p"), Suffix: []byte("s"), Given: 9, Taken: 2}

// FuzzPaging: a state is read only if it is what would have been written, and only where it is good.
func FuzzPaging(f *testing.F) {
	seed := encodePaging(somePosition, selectOf(1, 3))
	f.Add(seed[0], seed[1:len(seed)-crc32.Size])
	f.Fuzz(func(t *testing.T, version byte, rest []byte) {
		body := slices.Concat([]byte{version}, rest)
		state := binary.BigEndian.AppendUint32(body, pagingSum(body, selectOf(1, 3))) // as a forger would
		at, err := decodePaging(state, selectOf(1, 3))
		if err != nil {
			return
		}
		if !bytes.Equal(encodePaging(at, selectOf(1, 3)), state) || at.Taken < 0 || at.Given < at.Taken {
			t.Fatalf("%x is read as %+v", state, at)
		}
		if _, err := decodePaging(state, selectOf(2, 3)); err != nil {
			t.Fatalf("another text: %v", err)
		}
		_, err = decodePaging(state, selectOf(1, 4))
		if told, ok := errors.AsType[*wire.Error](err); !ok || told.Code != wire.CodeInvalid {
			t.Fatalf("another table: %v", err)
		}
	})
}

func TestPagingStatesCrossARollingUpgrade(t *testing.T) {
	const ofRelease07 = "020000000000000009000000000000000201700173b4afb991"
	if got := hex.EncodeToString(encodePaging(somePosition, selectOf(1, 3))); got != ofRelease07 {
		t.Errorf("older nodes cannot read %s", got)
	}
}
