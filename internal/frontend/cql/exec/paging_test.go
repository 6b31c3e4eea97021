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
	for _, level := range []schema.FeatureLevel{schema.FeatureCQL, schema.FeatureLargeRows} {
		state := encodePaging(somePosition, selectOf(1, 3), level)
		f.Add(state[0], state[1:len(state)-crc32.Size])
	}
	f.Fuzz(func(t *testing.T, version byte, rest []byte) {
		body := slices.Concat([]byte{version}, rest)
		state := binary.BigEndian.AppendUint32(body, pagingSum(body, selectOf(1, 3))) // as a forger would
		at, err := decodePaging(state, selectOf(1, 3))
		if err != nil {
			return
		}
		level := schema.FeatureCQL
		if version == pagingByOrder {
			level = schema.FeatureLargeRows
		}
		if !bytes.Equal(encodePaging(at, selectOf(1, 3), level), state) || at.Taken < 0 || at.Given < at.Taken {
			t.Fatalf("%x is read as %+v", state, at)
		}
		if _, err := decodePaging(state, selectOf(2, 3)); (err == nil) != (version == pagingByOrder) {
			t.Fatalf("version %d, another text: %v", version, err)
		}
		_, err = decodePaging(state, selectOf(1, 4))
		if told, ok := errors.AsType[*wire.Error](err); !ok || told.Code != wire.CodeInvalid {
			t.Fatalf("another table: %v", err)
		}
	})
}

func TestPagingStatesCrossARollingUpgrade(t *testing.T) {
	const ofLevel1 = "010000000000000009000000000000000201700173a09593ff"
	if got := hex.EncodeToString(encodePaging(somePosition, selectOf(1, 3), schema.FeatureCQL)); got != ofLevel1 {
		t.Errorf("older nodes cannot read %s", got)
	}
	state, _ := hex.DecodeString(ofLevel1)
	if at, err := decodePaging(state, selectOf(1, 3)); err != nil || at.Given != somePosition.Given {
		t.Errorf("%+v, %v", at, err)
	}
}
