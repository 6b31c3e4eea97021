package late

import (
	"encoding/binary"
	"slices"

	"github.com/cespare/xxhash/v2"

	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/ring/token"
	"github.com/dunlindb/dunlin/storage"
)

// movesKey holds moves in the meta store: for each range, fingerprint u64 | time u64.
const movesKey = "late/moves"

// moves says since when each range of events has had its present replicas. For earlier ingest times
// their testimony proves nothing, because tails have read other replicas.
type moves struct {
	seen   *schema.View // nil: nothing is loaded
	ranges [token.Ranges]move
}

type move struct {
	replicas uint64        // a fingerprint
	since    hlc.Timestamp // when this node first saw them, which is late enough
}

// seeing returns the move once the node sees some replicas. A time in the future is from a clock that
// was wrong, and would void all testimony until then. The present is after the move too.
func (m move) seeing(replicas uint64, now hlc.Timestamp) move {
	if replicas != m.replicas || m.since > now {
		return move{replicas, now}
	}
	return m
}

func (m *moves) isAhead(now hlc.Timestamp) bool {
	return slices.ContainsFunc(m.ranges[:], func(one move) bool { return one.since > now })
}

// follow takes account of a view.
func (m *moves) follow(meta *storage.Meta, v *schema.View, now hlc.Timestamp) error {
	placement, ok := v.PlacementOf(schema.BuiltinKeyspace)
	if !ok || (m.seen == v && !m.isAhead(now)) {
		return nil
	}
	if m.seen == nil {
		stored, _, err := meta.Get(movesKey)
		if err != nil {
			return err
		}
		for id, d := 0, (wire.Decoder{B: stored}); id < token.Ranges && len(d.B) > 0; id++ {
			m.ranges[id] = move{d.Uint64(), hlc.Timestamp(d.Uint64())}
		}
	}
	next := m.ranges
	var encoded []byte
	for id := range token.RangeID(token.Ranges) {
		var replicas uint64
		for _, member := range v.Ring.Current(placement, id) {
			replicas += xxhash.Sum64(v.Ring.Member(member).ID[:])
		}
		next[id] = next[id].seeing(replicas, now)
		encoded = binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(encoded, replicas), uint64(next[id].since))
	}
	if next != m.ranges {
		if err := meta.Set(movesKey, encoded); err != nil {
			return err
		}
	}
	m.seen, m.ranges = v, next
	return nil
}
