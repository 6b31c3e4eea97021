package slot

import "math"

const (
	// IndexBits of an id are the slot's index; the rest is its generation, which
	// counts the uses of the slot.
	IndexBits = 16
	indexMask = 1<<IndexBits - 1

	none = -1 // end of a list of slots

	// Kinds is how many kinds of requests have a list of their own. Higher ones share that of kind 0.
	Kinds = 6
)

// Index is the index in an id: below the table's limit.
func Index(id uint32) int { return int(id & indexMask) }

// State says whether somebody waits for a slot's answer.
type State uint8

// The states of a slot.
const (
	Free    State = iota
	Open          // its caller waits
	Overdue       // nobody waits any more; the answer is still owed
)

// Slot is one unanswered request.
type Slot[Caller any] struct {
	Caller   Caller // zero unless Open
	Kind     uint8  // the table's user's
	State    State
	Start    int64 // ns
	deadline int64 // ns
	bytes    int
	id       uint32
	// Neighbours in the list of used slots of its kind; next also links free slots.
	prev, next int32
}

// list is the used slots of one kind, in the order in which they were opened.
type list struct{ oldest, newest int32 }

// forget drops the caller on the way to another state.
func (s *Slot[Caller]) forget(next State) {
	var nobody Caller
	s.Caller, s.State = nobody, next
}

// Table holds the unanswered requests to one peer. The zero value is not usable:
// make one with New.
type Table[Caller any] struct {
	// Limit bounds the slots, BytesLimit the sum of their bytes.
	Limit, BytesLimit int

	slots []Slot[Caller]
	free  int32 // head of the free slots
	lists [Kinds]list
	used  int // open and overdue
	open  int
	bytes int   // of used slots
	next  int64 // no open slot's deadline is before this
}

// New makes an empty table; its memory grows with use.
func New[Caller any](limit, bytesLimit int) Table[Caller] {
	t := Table[Caller]{Limit: limit, BytesLimit: bytesLimit, free: none, next: math.MaxInt64}
	for kind := range t.lists {
		t.lists[kind] = list{none, none}
	}
	return t
}

// Used is the number of unanswered requests.
func (t *Table[Caller]) Used() int { return t.used }

// Open is the number of them whose caller waits.
func (t *Table[Caller]) Open() int { return t.open }

// Bytes is the sum of their bytes.
func (t *Table[Caller]) Bytes() int { return t.bytes }

// Size is the number of slots that were ever used at once; indexes are below it.
func (t *Table[Caller]) Size() int { return len(t.slots) }

// Add takes a slot, unless the table is full by number or bytes.
func (t *Table[Caller]) Add(now, deadline int64, bytes int, kind uint8, o Caller) (id uint32, ok bool) {
	if t.used >= t.Limit || t.bytes+bytes > t.BytesLimit {
		return 0, false
	}
	i := t.free
	if i == none {
		i = int32(len(t.slots))
		t.slots = append(t.slots, Slot[Caller]{id: uint32(i), next: none})
	}
	e := &t.slots[i]
	t.free = e.next
	e.id += 1 << IndexBits
	e.Caller, e.Kind = o, kind
	e.Start, e.deadline, e.bytes, e.State = now, deadline, bytes, Open
	l := t.listOf(kind)
	e.prev, e.next = l.newest, none
	if l.newest == none {
		l.oldest = i
	} else {
		t.slots[l.newest].next = i
	}
	l.newest = i
	t.used++
	t.open++
	t.bytes += bytes
	t.next = min(t.next, deadline)
	return e.id, true
}

// Get returns the unanswered request of an id.
func (t *Table[Caller]) Get(id uint32) (*Slot[Caller], bool) {
	i := int32(id & indexMask)
	if int(i) >= len(t.slots) || t.slots[i].id != id || t.slots[i].State == Free {
		return nil, false
	}
	return &t.slots[i], true
}

// Release frees the slot of an id that Get knows.
func (t *Table[Caller]) Release(id uint32) {
	i := int32(id & indexMask)
	e := &t.slots[i]
	l := t.listOf(e.Kind)
	if e.prev == none {
		l.oldest = e.next
	} else {
		t.slots[e.prev].next = e.next
	}
	if e.next == none {
		l.newest = e.prev
	} else {
		t.slots[e.next].prev = e.prev
	}
	if e.State == Open {
		t.open--
	}
	t.used--
	t.bytes -= e.bytes
	e.forget(Free)
	e.next, t.free = t.free, i
}

// Expire makes the open slots whose deadline has come overdue, appends their
// callers to dst, by kind and the oldest first, and forgets them. It costs nothing
// before the first deadline.
func (t *Table[Caller]) Expire(now int64, dst []Caller) []Caller {
	if now < t.next {
		return dst
	}
	t.next = math.MaxInt64
	for kind := range t.lists {
		for i := t.lists[kind].oldest; i != none; i = t.slots[i].next {
			e := &t.slots[i]
			if e.State != Open {
				continue
			}
			if e.deadline > now {
				t.next = min(t.next, e.deadline)
				continue
			}
			dst = append(dst, e.Caller)
			e.forget(Overdue)
			t.open--
		}
	}
	return dst
}

// Abandon makes an open slot overdue because its caller has gone.
func (t *Table[Caller]) Abandon(id uint32) {
	if e, known := t.Get(id); known && e.State == Open {
		e.forget(Overdue)
		t.open--
	}
}

// Clear frees all slots and appends the callers that still wait to dst. Ids given
// before stay unknown.
func (t *Table[Caller]) Clear(dst []Caller) []Caller {
	for kind := range t.lists {
		for l := &t.lists[kind]; l.oldest != none; {
			e := &t.slots[l.oldest]
			if e.State == Open {
				dst = append(dst, e.Caller)
			}
			t.Release(e.id)
		}
	}
	t.next = math.MaxInt64
	return dst
}

func (t *Table[Caller]) listOf(kind uint8) *list {
	if kind >= Kinds {
		kind = 0
	}
	return &t.lists[kind]
}

// OldestStart is when the oldest unanswered request of a kind began, 0 if there is none.
func (t *Table[Caller]) OldestStart(kind uint8) int64 {
	if i := t.listOf(kind).oldest; i != none {
		return t.slots[i].Start
	}
	return 0
}
