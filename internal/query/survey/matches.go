package survey

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/peer/wire"
	"github.com/dunlindb/dunlin/internal/process/conc"
	"github.com/dunlindb/dunlin/internal/process/hlc"
	"github.com/dunlindb/dunlin/internal/query/survey/eventscan"
	"github.com/dunlindb/dunlin/ring"
	"github.com/dunlindb/dunlin/storage"
)

// This file is the search of an erasure by a query. matches_erased.go is its proof (ADR 91).

// EventStore searches and cleans this node's events: *replica.Eraser.
type EventStore interface {
	// SearchStored searches all that the node stores, or fails. The caller pauses before the next search.
	SearchStored(context.Context, *storage.SearchRequest, storage.SearchVisitor) (end []byte, pause time.Duration, err error)
	// DropVersions removes the overwritten and deleted versions of some rows, and the restricted ones that
	// have had no effect up to a GC horizon.
	DropVersions(ctx context.Context, keys [][]byte, horizon int64) error
}

// Selection is the events that a log query matches.
type Selection struct {
	Table uint32 `json:"table"`
	// Program is an encoded program of LogQL. It is a secret: no error, log or file may have it.
	Program string `json:"program"`
	// From (inclusive) and To (exclusive) lie between event.MinTime and event.MaxTime.
	From time.Time `json:"from"`
	To   time.Time `json:"to"`
	// Began is when the erasure began. The erasure promises nothing about later writes.
	Began hlc.Timestamp `json:"began"`
	// Copies, if set, selects the dead letters and refused records of some events, and not those events.
	Copies *Origin `json:"copies,omitempty"`
}

// Match is a version of an event that some member stores.
type Match struct {
	Table  uint32 `json:"table"`
	Stream string `json:"stream"`
	ID     string `json:"id"`
	// Timestamp is that of the tombstone which deletes this version, and no later one.
	Timestamp int64  `json:"timestamp"`
	Failure   string `json:"failure,omitempty"` // the label __error__, or a result of logql.Runner.Doubt
	Line      string `json:"line,omitempty"`    // the beginning, of a few matches
	// Restricted says that the row has restricted versions. The tombstone may then also cover an event that
	// the member lacks, and that does not match.
	Restricted bool `json:"restricted,omitempty"`
	// Copy is set in a search for copies.
	Copy *Copy `json:"copy,omitempty"`
}

// MatchPage is a part of a search. An event comes at least once for each member that stores it.
type MatchPage struct {
	Matches []Match `json:"matches"`
	// Unsearched says where members may have further matches.
	Unsearched []Waiting `json:"unsearched"`
	Next       []byte    `json:"next"` // nil: the search is complete
	// Silent says that a member has dropped out of a search for copies on this page.
	Silent bool `json:"-"`
	// Found says that this page or an earlier one has a match.
	Found bool `json:"-"`
}

// UnsearchedError says that a member has not searched its events, so no list of matches is complete.
type UnsearchedError struct {
	Node ring.NodeID
	Err  error
}

func (e *UnsearchedError) Error() string {
	reason := e.Err.Error()
	if errors.As(e.Err, new(*wire.Error)) {
		reason = "it does not respond"
	}
	return fmt.Sprintf("node %s could not be searched, and may be the only one that has some events: %s. All members must be up", e.Node, reason)
}

// ErrCursor is the error of a cursor that is no MatchPage.Next.
var ErrCursor = errors.New("survey: the cursor is malformed")

// These limits end a member's page, well within askTimeout.
const (
	matchPageTime  = time.Second
	matchPageBytes = 128 << 10

	matchOverhead = 100 // bytes beside the stream's name
	matchExamples = 5
)

// cursorMembersMax limits what a client's cursor can allocate.
const cursorMembersMax = 4096

// matchCursor is how far all members have come.
type matchCursor struct {
	// Epoch names the layout and the tables. If these change, an event may move from where the search
	// has yet to look to where it has looked, so the search begins again.
	Epoch string `json:"epoch"`
	// Positions are encrypted, by member. A member that is done has nil, and one that has not begun is absent.
	Positions map[string][]byte `json:"positions"`
	Found     bool              `json:"found,omitempty"`
}

type matchQuestion struct {
	Selection
	matchCursor
}

// Matches continues a search of all members, in a table and in its copies that are kept for undo. The
// first cursor is nil. The error is an *UnsearchedError unless all members respond. A search for copies goes
// on without a silent member, and lists it as MatchPage.Silent.
func (k *Surveyor) Matches(ctx context.Context, s Selection, cursor []byte) (MatchPage, error) {
	epoch, _, err := k.searchedTables(s.Table)
	if err != nil {
		return MatchPage{}, err
	}
	var at matchCursor
	if bytes.Count(cursor, []byte(",")) > cursorMembersMax {
		return MatchPage{}, ErrCursor
	}
	if len(cursor) > 0 && json.Unmarshal(cursor, &at) != nil {
		return MatchPage{}, ErrCursor
	}
	if at.Epoch != epoch {
		at = matchCursor{Epoch: epoch}
	}
	var all MatchPage
	if len(at.Positions) == 0 {
		if all.Unsearched, err = k.undelivered(ctx, s); err != nil {
			return MatchPage{}, err
		}
	}
	replies, err := ask[MatchPage](ctx, k, question{Matches: &matchQuestion{s, at}})
	if err != nil {
		return MatchPage{}, err
	}
	next := matchCursor{Epoch: epoch, Positions: map[string][]byte{}}
	more := false
	for _, r := range replies {
		page, err := r.Get()
		if err != nil && s.Copies == nil {
			return MatchPage{}, &UnsearchedError{Node: r.Member, Err: err}
		}
		if err != nil {
			all.Silent = true
			all.Unsearched = append(all.Unsearched, Waiting{Node: r.Member, Why: "cannot be searched for dead letters and refused records"})
			next.Positions[r.Member.String()] = nil
			continue
		}
		all.Matches = append(all.Matches, page.Matches...)
		all.Unsearched = append(all.Unsearched, page.Unsearched...)
		next.Positions[r.Member.String()] = page.Next
		more = more || page.Next != nil
	}
	all.Unsearched = distinct(all.Unsearched)
	all.Found = at.Found || len(all.Matches) > 0
	next.Found = all.Found
	if more {
		all.Next, err = json.Marshal(next)
	}
	return all, err
}

// searchedTables returns the tables of a search, and its matchCursor.Epoch.
func (k *Surveyor) searchedTables(table uint32) (epoch string, tables []*schema.TableView, err error) {
	if tables, _, err = k.tablesOf(table); err != nil {
		return "", nil, err
	}
	epoch = fmt.Sprint(k.env.View().Ring.MaxChangedAt())
	for _, t := range tables {
		epoch += fmt.Sprint(" ", t.ID)
	}
	return epoch, tables, nil
}

// localMatches is Matches for this node. The page's Next is a position.
func (k *Surveyor) localMatches(ctx context.Context, q *matchQuestion) (page MatchPage, err error) {
	encrypted, begun := q.Positions[k.env.Self.String()]
	if begun && encrypted == nil {
		return page, nil
	}
	if !begun { // before the scan, which may pass a key just before a hint delivers it
		if page.Unsearched, err = k.unsearched(q.Selection); err != nil {
			return page, err
		}
	}
	tables, _, err := k.tablesOf(q.Table)
	if err != nil {
		return page, err
	}
	scanner, err := q.scanner(ctx, k.env.Events)
	if err != nil {
		return page, err
	}
	scanner.Examples = matchExamples
	tables, from := resume(tables, k.positions.Decrypt(encrypted))
	deadline := time.Now().Add(matchPageTime)
	for size := 0; len(tables) > 0 && size < matchPageBytes && time.Now().Before(deadline); {
		part, err := scanner.Scan(ctx, tables[0], from)
		if err != nil {
			return page, err
		}
		size += page.add(tables[0], part.Matches)
		from = part.End
		if from == nil {
			tables = tables[1:]
		}
		if err := conc.Sleep(ctx, min(part.Pause, matchPageTime)); err != nil {
			return page, err
		}
	}
	if len(tables) > 0 {
		page.Next = k.positions.Encrypt(eventscan.Position{Table: tables[0].ID, Key: from})
	}
	return page, nil
}

// resume returns the tables that are left at a position, and the key at which the first one continues.
func resume(tables []*schema.TableView, at eventscan.Position) (left []*schema.TableView, from []byte) {
	i := slices.IndexFunc(tables, func(t *schema.TableView) bool { return t.ID == at.Table })
	if i < 0 {
		return tables, nil
	}
	return tables[i:], at.Key
}

// add leaves out the windows that retention is dropping, since these accept no tombstone.
func (p *MatchPage) add(t *schema.TableView, matches []eventscan.Match) (size int) {
	for _, m := range matches {
		if m.Window >= t.Cutoff() {
			p.Matches = append(p.Matches, Match{
				Table: t.ID, Stream: m.Stream, ID: m.ID.String(), Timestamp: m.Written, Failure: m.Failure, Line: m.Line, Restricted: m.Restricted,
				Copy: m.Copy,
			})
			size += len(m.Stream) + m.Copy.Size() + matchOverhead
		}
	}
	return size
}

// unsearched lists where this node may have events that a search does not read.
func (k *Surveyor) unsearched(s Selection) (places []Waiting, err error) {
	_, uncovered, err := k.tablesOf(s.Table)
	if err != nil {
		return nil, err
	}
	for _, t := range uncovered {
		places = append(places, k.here(fmt.Sprintf("has %s (id %d), a renamed copy or an unfinished restore of dunlin.events", t.ClientName(), t.ID))...)
	}
	undelivered, err := k.localUndelivered(s.Began)
	return append(places, undelivered...), err
}

// undelivered lists the members that hold writes for others. It asks before any member scans, or a hint could
// leave its holder after the receiver's scan, and before the holder's own report.
func (k *Surveyor) undelivered(ctx context.Context, s Selection) (places []Waiting, err error) {
	replies, err := ask[[]Waiting](ctx, k, question{Undelivered: &s.Began})
	for _, r := range replies {
		more, silent := r.Get()
		if silent != nil && s.Copies == nil {
			return nil, &UnsearchedError{Node: r.Member, Err: silent}
		}
		if silent != nil {
			more = []Waiting{{Node: r.Member, Why: "does not respond"}}
		}
		places = append(places, more...)
	}
	return places, err
}

func (k *Surveyor) localUndelivered(until hlc.Timestamp) ([]Waiting, error) {
	if k.env.Undelivered == nil {
		return nil, nil
	}
	why, err := k.env.Undelivered(until)
	if why == "" || err != nil {
		return nil, err
	}
	return k.here(why), nil
}
