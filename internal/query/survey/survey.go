package survey

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/dunlindb/dunlin/internal/format/backfill"
	"github.com/dunlindb/dunlin/internal/peer/members"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/internal/process/hotspot"
	"github.com/dunlindb/dunlin/internal/process/panics"
	"github.com/dunlindb/dunlin/internal/query/survey/eventscan"
	"github.com/dunlindb/dunlin/ring/token"
	"github.com/dunlindb/dunlin/storage"
)

// Call is the kind of the control calls.
const Call = "survey"

// askTimeout bounds the wait for members that hang.
const askTimeout = 5 * time.Second

var errNoMember = errors.New("survey: this node is not a member of a cluster yet")

// Store is this node's rows: *replica.Eraser.
type Store interface {
	// Left reports whether anything is stored that was written to a partition up to its deletion,
	// or the deletion, and lists where files may have it still.
	Left(ctx context.Context, table uint32, partition []byte, until hlc.Timestamp) (left bool, spans []storage.Span, err error)
}

// Env is what a Surveyor uses of the node around it. Every field is needed unless said otherwise.
type Env struct {
	members.Cluster
	Store Store
	// Writes has the rows that this replica has stored, and Reads the reads that this node has coordinated.
	// Nil: this node does not report them.
	Writes, Reads *hotspot.Sampler
	// Largest lists partitions of a table of which much is stored: replica.Replica's. Nil: it does not.
	Largest func(ctx context.Context, table uint32) ([]wire.Weight, error)
	// Names serves the erasure of prefixes. Nil: this node takes no part, and so none succeeds.
	Names NameStore
	// Events serves erasures by a query. Nil: this node takes no part, and so none succeeds.
	Events EventStore
	// Timestamps serves Begin. Nil: this node takes no part, and must not be asked to begin an erasure.
	Timestamps *Timestamps
	// Wipe returns when no file has what was deleted from some spans: storage.Engine's.
	Wipe func(ctx context.Context, spans []storage.Span) error
	// WindowSizes estimates the windows of a table below one: storage.Estimator's. Nil: this node
	// does not report them.
	WindowSizes func(ctx context.Context, table, below uint32) (map[uint32]uint64, error)
	// Disk reports what this node stores of some tables. Nil: it does not.
	Disk func(tables []uint32) (Disk, error)
	// Synopses reports and builds this node's synopses: storage.SealedRuns.BackfillSynopses. Nil: it does neither.
	Synopses func(rate int64) (backfill.Member, error)
	// Horizon is up to when deletions may be dropped, in Unix seconds; Blocked lists whom that
	// waits for.
	Horizon func(token.RangeID) int64
	Blocked func() []Waiting
	// Undelivered says what this node stores outside its tables, such as hints, that may have writes
	// accepted up to a time; empty: nothing. Nil: the horizon alone must show that.
	Undelivered func(until hlc.Timestamp) (why string, err error)
	// Alone lets the only member of a cluster erase without tombstone GC. Nil: it waits for the horizon.
	Alone *Alone
	// Panics recovers a panic while a member is asked. Nil: it is not recovered.
	Panics *panics.Guard
}

// Surveyor answers for this node, and asks the others. It is safe for concurrent use.
type Surveyor struct {
	env  Env
	wake chan struct{} // one slot

	positions eventscan.Cipher

	mu     sync.Mutex // guards the fields below
	wipes  map[string]*wipe
	sweeps map[string]*sweep
	held   int // the sizes of wipes
}

// New makes a Surveyor.
func New(env Env) (*Surveyor, error) {
	positions, err := eventscan.NewCipher()
	if err != nil {
		return nil, fmt.Errorf("survey: %w", err)
	}
	return &Surveyor{env: env, wake: make(chan struct{}, 1), positions: positions, wipes: map[string]*wipe{}, sweeps: map[string]*sweep{}}, nil
}

// question is what members are asked: one of its fields.
type question struct {
	Deleted *Deleted       `json:"deleted,omitempty"`
	Top     *topQuestion   `json:"top,omitempty"`
	Heavy   *heavyQuestion `json:"heavy,omitempty"` // may come beside Top
	Windows *oldWindows    `json:"windows,omitempty"`
	Disk    *diskRequest   `json:"disk,omitempty"`

	Names         *NameQuery     `json:"names,omitempty"`
	DeletedPrefix *DeletedPrefix `json:"deleted_prefix,omitempty"`

	Synopses *synopsesRequest `json:"synopses,omitempty"`

	Matches        *matchQuestion  `json:"matches,omitempty"`
	DeletedMatches *DeletedMatches `json:"deleted_matches,omitempty"`

	Begin       *beginQuestion `json:"begin,omitempty"`
	Undelivered *hlc.Timestamp `json:"undelivered,omitempty"`
}

// ask puts a question to all members, this one too.
func ask[A any](ctx context.Context, k *Surveyor, q question) (members.Replies[A], error) {
	v := k.env.View()
	if v == nil {
		return nil, errNoMember
	}
	body, err := json.Marshal(q)
	if err != nil {
		return nil, fmt.Errorf("survey: %w", err)
	}
	poll := members.Poll{Timeout: askTimeout, Panics: k.env.Panics}
	return k.env.AskAll[A](ctx, poll, v, Call, body, k.Answer), nil
}

// Answer answers a member.
func (k *Surveyor) Answer(ctx context.Context, body []byte) ([]byte, error) {
	var q question
	err := json.Unmarshal(body, &q)
	switch {
	case err != nil:
		return nil, fmt.Errorf("survey: the request cannot be read: %w", err)
	case q.Deleted != nil:
		return json.Marshal(k.look(ctx, *q.Deleted))
	case q.Begin != nil && k.env.Timestamps != nil:
		return encoded(k.localBegin(ctx, q.Begin))
	case q.Undelivered != nil:
		return encoded(k.localUndelivered(*q.Undelivered))
	case q.DeletedPrefix != nil && k.env.Names != nil:
		return json.Marshal(k.lookAtPrefix(*q.DeletedPrefix))
	case q.DeletedMatches != nil && k.env.Events != nil:
		return json.Marshal(k.lookAtMatches(*q.DeletedMatches))
	case q.Matches != nil && k.env.Events != nil:
		return encoded(k.localMatches(ctx, q.Matches))
	case q.Names != nil && k.env.Names != nil:
		return encoded(k.localNames(ctx, *q.Names))
	case q.Top != nil:
		return encoded(k.localTop(ctx, *q.Top))
	case q.Heavy != nil:
		return encoded(k.localTop(ctx, q.Heavy.asTop()))
	case q.Windows != nil && k.env.WindowSizes != nil:
		return encoded(k.env.WindowSizes(ctx, q.Windows.Table, q.Windows.Below))
	case q.Disk != nil && k.env.Disk != nil:
		return encoded(k.env.Disk(q.Disk.Tables))
	case q.Synopses != nil && k.env.Synopses != nil:
		return encoded(k.env.Synopses(q.Synopses.Rate))
	}
	return nil, errors.New("survey: the request has an unsupported version")
}

func encoded[A any](answer A, err error) ([]byte, error) {
	if err != nil {
		return nil, err
	}
	return json.Marshal(answer)
}
