package hinted

import (
	"encoding/binary"
	"errors"
	"time"

	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/storage"
)

// find rebuilds the queues: of each it reads the first segment, of which replay may
// have deleted a part, and what no summary tells of; the rest it knows by summaries.
func (h *Handoff) find() error {
	if err := h.findPromised(); err != nil {
		return err
	}
	summaries, err := h.findSummaries()
	if err != nil {
		return err
	}
	ids := map[queueID]bool{}
	for id := range summaries {
		ids[id] = true
	}
	for class := Plain; class <= Counted; class++ {
		if err := h.findQueues(class, ids); err != nil {
			return err
		}
	}
	h.mu.Lock()
	for id := range ids {
		h.queue(id)
	}
	found := h.order
	h.mu.Unlock()
	for _, q := range found {
		if err := h.fill(q, summaries[q.id]); err != nil {
			return err
		}
		h.stored[q.id.class].add(q.tally)
		if q.hints > 0 {
			h.env.Logger.Info("found stored hints", "target", q.id.target, "class", q.id.class.String(),
				"hints", q.hints, "rows", q.rows, "bytes", q.bytes)
		}
	}
	return nil
}

// findSummaries reads the summaries of all queues. A queue with one that cannot be
// decoded gets none: it is read as a whole.
func (h *Handoff) findSummaries() (map[queueID][]*segment, error) {
	found, bad := map[queueID][]*segment{}, map[queueID]bool{}
	err := h.store.Scan([]byte{spaceSummaries}, []byte{spaceSummaries + 1}, func(key, value []byte) bool {
		if id, first, ok := parseKey(key[1:]); ok {
			s, err := decodeSummary(first, value)
			bad[id] = bad[id] || err != nil
			found[id] = append(found[id], s)
		}
		return true
	})
	if errors.Is(err, storage.ErrCorrupt) || errors.Is(err, storage.ErrUnreadable) {
		h.env.Logger.Error("hint summaries are damaged; reading all hints instead", "error", err)
		return nil, h.store.Delete([]byte{spaceSummaries}, []byte{spaceSummaries + 1})
	}
	for id, is := range bad {
		if is {
			h.env.Logger.Error("cannot decode a hint summary; reading the queue instead", "target", id.target, "class", id.class.String())
			delete(found, id)
			err = errors.Join(err, h.store.Delete(id.summaryKey(0), id.summaryKey(1<<64-1)))
		}
	}
	return found, err
}

// unknownSegment is a segment that cannot be read.
func (h *Handoff) unknownSegment(first, last uint64) *segment {
	return &segment{first: first, from: first, last: last, newest: h.env.Physical().UnixMicro(), damaged: true, marks: marks{Everything: true}}
}

// findQueues finds the targets that have hints of a class.
func (h *Handoff) findQueues(class Class, ids map[queueID]bool) error {
	from, to := []byte{byte(class)}, []byte{byte(class) + 1}
	for from != nil {
		var next []byte
		err := h.store.Scan(from, to, func(key, _ []byte) bool {
			id, _, ok := parseKey(key)
			if ok {
				ids[id] = true
				next = id.end()
			} else {
				next = append(append([]byte{}, key...), 0)
			}
			return false
		})
		if isDamage(class, err) {
			h.env.Logger.Error("cannot read a hint queue; using only its summaries", "class", class.String(), "error", err)
			return nil
		}
		if err != nil {
			return err
		}
		from = next
	}
	return nil
}

// fill makes the segments of a queue.
func (h *Handoff) fill(q *queue, summaries []*segment) error {
	after := uint64(0) // the tail begins after the last segment that has a summary
	for len(summaries) > 0 {
		s := summaries[0]
		read, err := h.read(q.id, 0, s.last)
		if err != nil {
			return err
		}
		if read == nil {
			after = s.last
			if err := h.erase(q.id, s); err != nil {
				return err
			}
			summaries = summaries[1:]
			continue
		}
		if read.damaged {
			s.damaged = true
		} else {
			s.tally, s.from, s.oldest, s.born = read.tally, read.first, read.oldest, read.born
		}
		break
	}
	q.segments = summaries
	if n := len(summaries); n > 0 {
		after = summaries[n-1].last
	}
	tail, err := h.read(q.id, after+1, 1<<64-2)
	if err != nil {
		return err
	}
	if tail != nil {
		q.segments = append(q.segments, tail)
	}
	for _, s := range q.segments {
		q.add(s.tally)
		if s.damaged {
			h.env.Logger.Error("cannot read a hint segment", "target", q.id.target, "class", q.id.class.String(),
				"since", time.UnixMicro(s.oldest), "bytes", s.bytes)
		}
	}
	if n := len(q.segments); n > 0 {
		after = q.segments[n-1].last
	}
	q.lastSeq = after
	return nil
}

// read makes a segment of the hints from first to last by reading them; nil if
// there are none. When it meets damage it returns all of the span as damaged.
func (h *Handoff) read(id queueID, first, last uint64) (*segment, error) {
	s := &segment{}
	bad := false
	err := h.store.Scan(id.key(first), id.key(last+1), func(key, value []byte) bool {
		_, seq, ok := parseKey(key)
		kept, err := decodeHint(value)
		if bad = !ok || err != nil; bad {
			return false
		}
		s.add(seq, &kept, sizeOf(value, kept.Count))
		return true
	})
	if bad || isDamage(id.class, err) {
		now := uint64(h.env.Physical().UnixMicro())
		unknown := h.unknownSegment(max(first, 1), max(first, s.last, min(last, now)))
		unknown.tally = s.tally
		return unknown, nil
	}
	if err != nil || s.hints == 0 {
		return nil, err
	}
	return s, nil
}

// findPromised reads what was promised last.
func (h *Handoff) findPromised() error {
	var bad error
	err := h.store.Scan(keyPromised, append(keyPromised[:len(keyPromised):len(keyPromised)], 0), func(_, value []byte) bool {
		d := wire.Decoder{B: value}
		version, promised := d.Uint8(), d.Uint64()
		if !d.Whole() || version != promisedVersion {
			bad = errEncoding
			return false
		}
		h.buffer.promised = hlc.Timestamp(promised)
		return true
	})
	return errors.Join(err, bad)
}

// appendPromised appends version u8 | promised i64.
func appendPromised(dst []byte, promised hlc.Timestamp) []byte {
	return binary.BigEndian.AppendUint64(append(dst, promisedVersion), uint64(promised))
}
