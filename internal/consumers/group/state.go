package group

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/dunlindb/dunlin/access"
	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/event"
	"github.com/dunlindb/dunlin/internal/consumers/cursor"
	"github.com/dunlindb/dunlin/internal/model/schema"
)

// format is the version of the stored JSON. Another one needs a feature level.
const format = 1

// cursorMax keeps the state of a group below the 1 MiB of a row.
const cursorMax = 8 << 10

// State is all that is stored of a group. storedState has its JSON.
type State struct {
	Format int
	// Table identifies the cluster and the table in which the state was written.
	Table   string
	Config  client.GroupConfig
	Creator string
	Parts   []Part
	Workers map[string]Worker
	// Left has the workers that have left within the last lease, so that their delayed requests are refused.
	Left map[string]Worker
	// Overtaken is the latest loss to retention, also after its notice has ended.
	Overtaken *Overtaken
	// Recent has the latest dead letters of all parts, oldest first.
	Recent []Letter
	Pause  *Pause
	// LetterStreams is nil in a group from before release 0.7, until a worker or an operator says where
	// its dead letters are.
	LetterStreams *LetterStreams
}

// Part is a fixed set of token ranges.
type Part struct {
	After       string       `json:"after"`
	Moved       time.Time    `json:"moved"` // when After last changed
	Reset       time.Time    `json:"reset"` // when the group was created, or a seek set After
	Owner       string       `json:"owner,omitempty"`
	Token       int64        `json:"token,omitempty"`
	Stall       *Stall       `json:"stall,omitempty"`
	DeadLetters *DeadLetters `json:"dead_letters,omitempty"`
	Spent       *Spent       `json:"spent,omitempty"`
	Hold        *Hold        `json:"hold,omitempty"`
	Trial       *Trial       `json:"trial,omitempty"`
	Crash       *Crash       `json:"crash,omitempty"`
}

// Worker is a member of a group.
type Worker struct {
	Seq      int64     `json:"seq"` // of its latest request
	Renewed  time.Time `json:"renewed"`
	Stopping bool      `json:"stopping,omitempty"`
	// LeaseSeconds is the worker's lease, if that is not the group's. Only a change of the lease sets it.
	LeaseSeconds int `json:"lease_seconds,omitempty"`
}

// Stamp identifies one write of a state.
type Stamp struct {
	Now time.Time
	// Token is the write's timestamp. Unlike a counter in the state, it also rises across a drop
	// or a restore.
	Token int64
}

// New returns a group with a normalized configuration, whose parts begin after a cursor.
func New(config client.GroupConfig, creator, after string, at Stamp) *State {
	s := &State{Format: format, Config: config, Creator: creator, Parts: make([]Part, config.Parts), Workers: map[string]Worker{}}
	for i := range s.Parts {
		s.Parts[i].seek(after, at)
	}
	s.LetterStreams = new(LetterStreams)
	return s
}

// Encode returns the state as a table stores it.
func (s *State) Encode(table string) ([]byte, error) {
	s.Table = table
	return json.Marshal(toStored(s))
}

// Decode reads a state from a table. It trusts nothing, because CQL can write the row.
func Decode(text []byte, table string) (*State, error) {
	var row storedState
	if err := json.Unmarshal(text, &row); err != nil {
		return nil, err
	}
	s := row.state()
	if s.Format != format {
		return nil, fmt.Errorf("its format is %d, not %d", s.Format, format)
	}
	if err := checkConfig(&s.Config); err != nil {
		return nil, err
	}
	if len(s.Parts) != s.Config.Parts {
		return nil, fmt.Errorf("it has %d of %d parts", len(s.Parts), s.Config.Parts)
	}
	if i := slices.IndexFunc(s.Parts, func(p Part) bool { return p.complete().IsZero() }); i >= 0 {
		return nil, fmt.Errorf("part %d has no valid cursor", i+1)
	}
	if s.Table != table || s.Workers == nil {
		s.adoptRestored()
	}
	s.freeOrphans()
	return s, nil
}

// adoptRestored drops what holds only in the table from which a restore has copied the state.
func (s *State) adoptRestored() {
	// The backup's workers may still run. With its grants, they would overwrite the restored cursors,
	// or get tokens that their sinks have long fenced off.
	s.Workers = map[string]Worker{}
	// A position within a backlog contains the id of the events' table, which another cluster refuses.
	// The next batch then begins elsewhere than a stall says. Dead letters stay: the backup may have
	// those that were begun, and their events come again.
	for i := range s.Parts {
		s.Parts[i].After = coarse(s.Parts[i].After)
		s.Parts[i].Stall = nil
		s.Parts[i].Crash = nil
	}
	s.Recent = nil // a replay after the backup may have told the group to forget these letters
}

// FollowRestored takes the cursors to the table of events, which was restored from the same backup as
// the table from which Decode has read the state. It does nothing once the state was written there.
func (s *State) FollowRestored(table string, events schema.EventSource) {
	if s.Table == table {
		return
	}
	for i := range s.Parts {
		if c, err := cursor.Coarse(s.Parts[i].After); err == nil {
			c = c.FollowRestored(events)
			s.Parts[i].After = c.String()
		}
	}
}

// Admit returns why a user who is no administrator may not use the group. The right to read is not
// enough, because a worker takes events away from the others.
func (s *State) Admit(user *access.Role) error {
	read := access.Grant{Right: access.Read, On: access.Streams(s.Config.Prefix)}
	switch {
	case !s.HasMember(user):
		return Errorf(Denied, `%s may not use this consumer group: its creator or an administrator can add users with "dunlin group set"`, user.Name)
	case user.May(&read):
		return nil
	case s.Config.Prefix == "": // Deny would advise fewer streams, which do not help here
		return Errorf(Denied, "%[1]s may not read all streams, which this consumer group covers: dunlin user grant %[1]s %[2]s", user.Name, read)
	}
	return user.Deny(read)
}

// HasMember reports whether a user is the group's creator, or one of its users.
func (s *State) HasMember(user *access.Role) bool {
	return user.Is(s.Creator) || slices.ContainsFunc(s.Config.Users, user.Is)
}

// Seek sets the cursor of a part, or of all parts if number is 0.
func (s *State) Seek(number int, after string, at Stamp) error {
	parts := s.Parts
	if number != 0 {
		if err := s.CheckPart(number); err != nil {
			return err
		}
		parts = parts[number-1 : number]
	}
	for i := range parts {
		parts[i].seek(after, at)
	}
	s.Recent = nil
	return nil
}

// CheckPart refuses the number of a part that the group does not have.
func (s *State) CheckPart(number int) error {
	if number < 1 || number > len(s.Parts) {
		return invalid("part", "is %d: the group has parts 1 to %d", number, len(s.Parts))
	}
	return nil
}

func (p *Part) seek(after string, at Stamp) {
	p.move(after, at.Now)
	p.Reset = at.Now
	p.regrant(at.Token)
	p.Stall = nil
	p.DeadLetters = nil
	p.Spent = nil
	p.Hold = nil
	p.Crash = nil
}

// regrant keeps the owner, which works on until its next sync. The new token voids the owner's commits.
func (p *Part) regrant(token int64) {
	p.Token = token
	p.Trial = nil
}

func (p *Part) move(after string, now time.Time) {
	if after != p.After {
		p.Moved = now
		p.Stall = nil
	}
	if len(after) > cursorMax {
		after = coarse(after)
	}
	p.After = after
}

// complete is the time of the part's cursor; zero if the cursor is malformed.
func (p *Part) complete() time.Time {
	t, err := event.ParseTime(watermark(p.After))
	if err != nil {
		return time.Time{}
	}
	return t.UTC()
}

// coarse returns a short cursor that repeats some events of another, and skips none.
func coarse(after string) string {
	c, err := cursor.Coarse(after)
	if err != nil || !strings.Contains(after, "~") {
		return watermark(after)
	}
	return c.String()
}

// watermark is the time with which every cursor begins.
func watermark(after string) string {
	text, _, _ := strings.Cut(after, "~")
	return text
}
