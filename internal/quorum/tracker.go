package quorum

import "github.com/dunlindb/dunlin/internal/peer/wire"

// Outcome is what is known of a quorum.
type Outcome uint8

const (
	Open       Outcome = iota // not decided yet
	Reached                   // as many acknowledgements as needed
	Impossible                // too many failed: it cannot be reached any more
	Refused                   // the request itself is at fault
)

// Tracker follows a quorum: a value, changed by its methods only.
type Tracker struct {
	sets       Sets
	Acks       Replicas
	Failed     Replicas // for whatever reason: those that cannot be asked, and the following
	overloaded Replicas
	late       Replicas
	stale      Replicas
	missed     Replicas // those whose watermark has passed the append
	full       Replicas // those whose disks are full
	large      bool     // one has a row that it cannot send
	dropped    bool     // a replica knows that there is no such table any more
}

// NewTracker begins to follow a quorum of those that are asked.
func NewTracker(sets Sets, asked Replicas) Tracker {
	return Tracker{sets: sets, Failed: ^asked}
}

// Add notes the response of the i-th replica and returns what is known then.
func (t *Tracker) Add(i int, code wire.Code) Outcome {
	switch code {
	case wire.OK:
		t.Acks.Add(i)
		return t.Outcome()
	case wire.UnknownTable:
		t.dropped = true // no fault of the replica
		return t.Outcome()
	case wire.Overloaded:
		t.overloaded.Add(i)
	case wire.Timeout, wire.Expired:
		t.late.Add(i)
	case wire.StaleCatalog:
		t.stale.Add(i)
	case wire.Late:
		t.missed.Add(i)
	case wire.TooLarge:
		t.large = true
	}
	t.Failed.Add(i)
	return t.Outcome()
}

// AddDiskFull is Add for a replica that has refused a write because its disk is full.
func (t *Tracker) AddDiskFull(i int) Outcome {
	t.full.Add(i)
	return t.Add(i, wire.Failed)
}

// AddVerdict is Add for a whole verdict, which may tell of a sick disk. A disk that hangs is no
// overload: it does not help that the client slows down.
func (t *Tracker) AddVerdict(i int, v wire.Verdict) Outcome {
	switch {
	case v.DiskFull():
		return t.AddDiskFull(i)
	case v.DiskHangs():
		return t.Add(i, wire.Failed)
	}
	return t.Add(i, v.Code)
}

// Outcome decides as early as it can: a quorum that is reached stays reached.
func (t *Tracker) Outcome() Outcome {
	switch {
	case t.sets.Reached(t.Acks):
		return Reached
	case t.dropped:
		return Refused
	case !t.sets.Reached(^t.Failed):
		return Impossible
	}
	return Open
}

// Retry reports whether a newer catalog could decide otherwise: a quorum would
// be possible if the replicas that found the request stale had acknowledged.
func (t *Tracker) Retry() bool {
	return t.stale != 0 && t.Outcome() != Reached
}

// Late reports whether a later ingest time could decide otherwise.
func (t *Tracker) Late() bool { return t.missed != 0 && t.Outcome() != Reached }

// RetrySuffices reports whether the replicas that have responded would be a quorum, if those that
// found the request stale acknowledged a retry.
func (t *Tracker) RetrySuffices() bool { return t.sets.Reached(t.Acks | t.stale) }

// Err explains a quorum that was not reached: open at the deadline, or earlier.
// detail is what a failed replica said.
func (t *Tracker) Err(write bool, table uint32, detail string) error {
	outcome := t.Outcome()
	switch outcome {
	case Reached:
		return nil
	case Refused:
		return &UnknownTableError{Table: table}
	case Open:
		return t.sets.Timeout(t.Acks, write)
	}
	set := t.sets.short(^t.Failed)
	alive := (set.Members &^ t.Failed).Len()
	switch {
	case set.Members&t.late != 0:
		return &TimeoutError{Need: set.Need, Got: (set.Members & t.Acks).Len(), Datacenter: set.Datacenter, Write: write}
	case (set.Members & t.overloaded).Len() >= set.Need-alive:
		return &OverloadedError{Detail: detail, RetryAfter: RetryAfter}
	case t.large:
		return ErrRowTooLarge
	}
	return &UnavailableError{Need: set.Need, Alive: alive, Datacenter: set.Datacenter, Next: set.Next, Sent: true, Detail: detail, DiskFull: set.Members&t.full != 0}
}
