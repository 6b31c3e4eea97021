package rowlog

import (
	"cmp"
	"maps"
	"slices"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/storage/internal/logfile"
)

// Replay says what an earlier process has left of a buffer.
type Replay struct {
	Generation uint32
	FirstLog   uint64   // no commit is in an earlier log
	Commits    []uint32 // their offsets, in order
	Removed    []uint32 // the offsets of the rows that were removed
	// Unlisted says that the two lists may be incomplete. Every commit of the generation then counts.
	Unlisted bool
}

// Buffer makes the buffer again from the logs, and calls visit with each of its rows. whole says that
// it has found all listed commits. If it has not, suspect is the log in which the first of them may be.
func (r *Replay) Buffer(k *logfile.Keeper, charge Charge, visit func(Row)) (_ *Buffer, suspect uint64, whole bool, err error) {
	numbers, err := k.Numbers(r.FirstLog)
	if err != nil {
		return nil, 0, false, err
	}
	found, broken, err := r.read(k, numbers)
	if err != nil {
		return nil, 0, false, err
	}
	whole = r.countListed(found) == len(r.Commits)
	suspect = r.suspect(found, numbers, broken)
	capacity := 1
	for _, c := range found {
		capacity = int(c.offset) + len(c.encoded)
	}
	b, err := NewBuffer(r.Generation, capacity, charge)
	if err != nil {
		return nil, 0, false, err
	}
	slices.Sort(r.Removed)
	for _, c := range found {
		b.restore(c, r.Removed, visit)
	}
	return b, suspect, whole, nil
}

// suspect returns the first broken log that may have the first missing commit. If none is broken, the
// commit's log is missing or cut, and the one before stands for it. Every start finds the same, so an
// operator can name it.
func (r *Replay) suspect(found []loggedCommit, numbers, broken []uint64) (log uint64) {
	if log = r.FirstLog; log == 0 && len(numbers) > 0 {
		log = numbers[0]
	}
	for i := 0; i < min(len(found), len(r.Commits)) && found[i].offset == r.Commits[i]; i++ {
		log = found[i].log
	}
	if i, _ := slices.BinarySearch(broken, log); i < len(broken) {
		return broken[i]
	}
	return log
}

// loggedCommit is a commit that was read from a log.
type loggedCommit struct {
	log     uint64
	offset  uint32
	encoded []byte
}

// read returns the generation's commits in order. None overlaps another. broken is the logs with an invalid chunk.
func (r *Replay) read(k *logfile.Keeper, numbers []uint64) (found []loggedCommit, broken []uint64, err error) {
	for _, number := range numbers {
		if !r.Unlisted && len(found) == len(r.Commits) {
			break
		}
		// Reading past damage is safe, since only the commits that Pebble has recovered are listed.
		closed, err := eachCommit(k, number, func(id commitID, encoded []byte) {
			if r.wants(id) && isWellFormed(encoded) {
				found = append(found, loggedCommit{number, id.offset, encoded})
			}
		})
		if err != nil {
			return nil, nil, err
		}
		if !closed {
			broken = append(broken, number)
		}
	}
	slices.SortStableFunc(found, func(a, b loggedCommit) int { return cmp.Compare(a.offset, b.offset) })
	var end int
	return slices.DeleteFunc(found, func(c loggedCommit) bool { // only an unlisted commit of a reused id can overlap
		overlaps := int(c.offset) < end
		end = max(end, int(c.offset)+len(c.encoded))
		return overlaps
	}), broken, nil
}

// eachCommit visits the commits of a log, also those after damage. closed is false if the log has an invalid chunk.
func eachCommit(k *logfile.Keeper, number uint64, visit func(id commitID, encoded []byte)) (closed bool, err error) {
	log, err := k.Read(number)
	if err != nil {
		return false, err
	}
	closed = true
	for records := log.Reader(); ; {
		batch := records.Next()
		if batch == nil && !records.Closed() {
			closed = false
			batch = records.NextAfterDamage()
		}
		if batch == nil {
			return closed, nil
		}
		if id, encoded, _ := commitIn(batch); encoded != nil {
			visit(id, encoded)
		}
	}
}

// Generations returns the ids of the generations that have commits in the logs from a number on, in order.
func Generations(k *logfile.Keeper, firstLog uint64) ([]uint32, error) {
	numbers, err := k.Numbers(firstLog)
	if err != nil {
		return nil, err
	}
	ids := map[uint32]bool{}
	for _, number := range numbers {
		if _, err := eachCommit(k, number, func(id commitID, _ []byte) { ids[id.generation] = true }); err != nil {
			return nil, err
		}
	}
	return slices.Sorted(maps.Keys(ids)), nil
}

func (r *Replay) wants(id commitID) bool {
	return id.generation == r.Generation && (r.Unlisted || r.lists(id.offset))
}

func (r *Replay) lists(offset uint32) bool {
	_, listed := slices.BinarySearch(r.Commits, offset)
	return listed
}

func (r *Replay) countListed(found []loggedCommit) (listed int) {
	for _, c := range found {
		if r.lists(c.offset) {
			listed++
		}
	}
	return listed
}

func isWellFormed(commit []byte) bool {
	for rest := commit[commitHeaderSize:]; len(rest) > 0; {
		key, _, next, err := record.NextEntry(rest)
		if err != nil || len(key) < windowSize+tokenSize {
			return false
		}
		rest = next
	}
	return true
}

// restore publishes a commit at its old offset, without the rows at some sorted offsets.
func (b *Buffer) restore(c loggedCommit, removed []uint32, visit func(Row)) {
	times := commitTime{offset: c.offset, end: c.offset + uint32(copy(b.arena[c.offset:], c.encoded))}
	for rest := c.encoded[commitHeaderSize:]; len(rest) > 0; {
		var row Row
		row.Key, row.Value, rest, _ = record.NextEntry(rest) // see isWellFormed
		row.Latest = record.Latest(row.Value)
		times.newest = max(times.newest, row.Latest)
		visit(row)
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	next := *b.View()
	next.end = times.end
	b.index(&next, times, removed)
	b.reserved.Store(int64(times.end))
	b.view.Store(&next)
}
