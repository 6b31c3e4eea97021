package erasures

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/dunlindb/dunlin/internal/process/hlc"
)

// Meta is *storage.Meta.
type Meta interface {
	Get(key string) (value []byte, ok bool, err error)
	SetAll(values map[string][]byte) error
	SetAfterRows(key string, value []byte) error
}

const (
	// shards is the number of meta keys. A change rewrites only its own shard.
	shards = 64
	// runningBytesMax refuses a new erasure. About 10,000 with short names fit.
	runningBytesMax = 1 << 20
	// endedBytesMax and keptFor limit the records of ended erasures, which still have a stream's name.
	endedBytesMax = 1 << 20
	keptFor       = 7 * 24 * time.Hour
)

// checkpointKey never has a value. Writing it makes a checkpoint of the row store: see lost.go.
const checkpointKey = "erasures/checkpoint"

func shardKey(shard byte) string { return fmt.Sprintf("erasures/%d", shard) }

// journal is this node's records. It is safe for concurrent use.
type journal struct {
	meta Meta
	turn chan struct{} // one slot, held while shards are written, so that no older one overwrites a newer

	mu      sync.Mutex // guards the fields below
	entries map[key]entry
	dirty   map[byte]bool // by shard
}

type entry struct {
	Record
	text []byte // Record.stored
}

func openJournal(meta Meta) (*journal, error) {
	j := &journal{meta: meta, turn: make(chan struct{}, 1), entries: map[key]entry{}, dirty: map[byte]bool{}}
	for shard := range byte(shards) {
		text, _, err := meta.Get(shardKey(shard))
		if err != nil {
			return nil, err
		}
		for line := range bytes.Lines(text) {
			var r Record
			if json.Unmarshal(line, &r) == nil { // no stored value stops a node, and other members have the record too
				j.entries[r.key()] = entry{r, r.stored()}
			}
		}
	}
	return j, nil
}

// merge takes some records into memory, and returns what is now known of them.
func (j *journal) merge(records ...Record) (merged []Record) {
	j.mu.Lock()
	defer j.mu.Unlock()
	for _, r := range records {
		k := r.key()
		old, known := j.entries[k]
		if known {
			r = merge(old.Record, r)
		}
		text := r.stored()
		if !bytes.Equal(text, old.text) {
			j.dirty[k[0]%shards] = true
		}
		j.entries[k] = entry{r, text}
		merged = append(merged, r)
	}
	return merged
}

func (j *journal) get(s Subject) (r Record, known bool) {
	j.mu.Lock()
	defer j.mu.Unlock()
	e, known := j.entries[s.key()]
	return e.Record, known
}

// list returns the wanted records, oldest first, and their stored size.
func (j *journal) list(wanted func(*Record) bool) (records []Record, size int) {
	j.mu.Lock()
	defer j.mu.Unlock()
	for _, e := range j.entries {
		if wanted(&e.Record) {
			records = append(records, e.Record)
			size += len(e.text)
		}
	}
	slices.SortFunc(records, oldestFirst)
	return records, size
}

func isRunning(r *Record) bool { return r.Ended == 0 }

func isRunningQuery(r *Record) bool { return r.ByQuery() && isRunning(r) }

// expire forgets the ended erasures that are too old or too many. It never forgets a running one, nor a
// note while one is running.
func (j *journal) expire(now hlc.Timestamp) {
	_, running := j.list(isRunning)
	ended, size := j.list(func(r *Record) bool { return !isRunning(r) })
	j.mu.Lock()
	defer j.mu.Unlock()
	for _, r := range ended {
		due := now.Time().Sub(r.Ended.Time()) > keptFor
		if r.At == noteAt {
			due = due && running == 0
		} else {
			due = due || size > endedBytesMax
		}
		if due {
			k := r.key()
			size -= len(j.entries[k].text)
			delete(j.entries, k)
			j.dirty[k[0]%shards] = true
		}
	}
}

// sync returns when all that was merged before the call is on disk.
func (j *journal) sync(ctx context.Context) error {
	select {
	case j.turn <- struct{}{}:
		defer func() { <-j.turn }()
	case <-ctx.Done():
		return ctx.Err()
	}
	dirty, values := j.takeDirty()
	if len(dirty) == 0 {
		return nil
	}
	var err error
	if running, _ := j.list(isRunningQuery); len(running) > 0 {
		err = j.meta.SetAfterRows(checkpointKey, nil)
	}
	if err == nil {
		err = j.meta.SetAll(values)
	}
	if err != nil {
		j.mu.Lock()
		defer j.mu.Unlock()
		for shard := range dirty {
			j.dirty[shard] = true
		}
	}
	return err
}

func (j *journal) takeDirty() (dirty map[byte]bool, values map[string][]byte) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if len(j.dirty) == 0 {
		return nil, nil
	}
	dirty, j.dirty = j.dirty, map[byte]bool{}
	values = map[string][]byte{}
	for shard := range dirty {
		values[shardKey(shard)] = nil // which removes a shard without records
	}
	for k, e := range j.entries {
		if shard := k[0] % shards; dirty[shard] {
			name := shardKey(shard)
			values[name] = append(append(values[name], e.text...), '\n')
		}
	}
	return dirty, values
}
