package group

import (
	"fmt"
	"slices"
	"strings"
)

// The row records only where a group's dead letters are, and nodes count the letters in those streams. A
// count in the row would drift from what a replay finds: through a crash between the append and the commit,
// a replay by an older release, a delete, or retention.

const (
	letterStreamsMax = 8
	// letterStreamBytesMax limits the JSON of all names together.
	letterStreamBytesMax = 8 << 10
)

// LetterStreams says where a group's dead letters are.
type LetterStreams struct {
	Streams []LetterStream `json:"streams,omitempty"` // oldest first
	// Unnamed is the latest letter of a worker that has not named its stream, such as one of release 0.6.
	// The count is incomplete unless one of the Streams has that letter.
	Unnamed *Letter `json:"unnamed,omitempty"`
}

// LetterStream is a dead-letter stream of a group.
type LetterStream struct {
	Name string `json:"name"`
	// Used says that the stream may have letters. Other streams make room for new ones.
	Used bool `json:"used,omitempty"`
}

// Names never returns nil.
func (l *LetterStreams) Names() []string {
	names := []string{}
	if l != nil {
		for _, stream := range l.Streams {
			names = append(names, stream.Name)
		}
	}
	return names
}

func (l *LetterStreams) find(name string) int {
	return slices.IndexFunc(l.Streams, func(s LetterStream) bool { return s.Name == name })
}

func fitsRow(streams []LetterStream) bool {
	bytes := 0
	for _, stream := range streams {
		bytes += jsonSize(stream.Name)
	}
	return len(streams) <= letterStreamsMax && bytes <= letterStreamBytesMax
}

// add changes nothing if the stream does not fit. Its letters then count as unnamed.
func (l *LetterStreams) add(stream LetterStream) {
	if stream.Name == "" || l.find(stream.Name) >= 0 {
		return
	}
	next := append(slices.Clone(l.Streams), stream)
	for !fitsRow(next) {
		unused := slices.IndexFunc(next[:len(next)-1], func(s LetterStream) bool { return !s.Used })
		if unused < 0 {
			return
		}
		next = slices.Delete(next, unused, unused+1)
	}
	l.Streams = next
}

// noteStream takes the dead-letter stream of a worker's request.
func (s *State) noteStream(name *string) {
	if name == nil {
		return
	}
	isFirst := s.LetterStreams == nil
	if isFirst && *name == "" { // such a worker says nothing of where an older group's letters are
		return
	}
	if isFirst {
		s.LetterStreams = new(LetterStreams)
		if count := len(s.Recent); count > 0 {
			s.LetterStreams.Unnamed = new(s.Recent[count-1])
		}
	}
	// The first stream of an older group may have letters that the row has never seen.
	s.LetterStreams.add(LetterStream{Name: *name, Used: isFirst})
}

// noteLetters takes a part's begun letters before and after a commit. Workers since release 0.5 commit each
// letter before they append it, so no letter escapes this function.
func (s *State) noteLetters(stream *string, before, after *DeadLetters) {
	if after == nil {
		return
	}
	for _, letter := range after.Begun {
		if s.LetterStreams == nil {
			s.LetterStreams = new(LetterStreams)
		}
		named := -1
		if stream != nil {
			named = s.LetterStreams.find(*stream)
		}
		switch {
		case named >= 0:
			s.LetterStreams.Streams[named].Used = true
		case before == nil || !slices.ContainsFunc(before.Begun, letter.sameKey):
			s.LetterStreams.Unnamed = &letter
		}
	}
}

// FoundUnnamed takes a letter that a count has found in one of the streams. The row forgets the letter,
// or the count would become unknown again when retention deletes the letter.
func (s *State) FoundUnnamed(letter Letter, stream string) {
	l := s.LetterStreams
	if l == nil || l.Unnamed == nil || !l.Unnamed.sameKey(letter) {
		return
	}
	if i := l.find(stream); i >= 0 {
		l.Streams[i].Used = true
		l.Unnamed = nil
	}
}

// LetterWarnings names the streams that a change has removed, although they may have letters.
func (s *State) LetterWarnings(before *LetterStreams) (warnings []string) {
	if before == nil {
		return nil
	}
	for _, stream := range before.Streams {
		if stream.Used && s.LetterStreams.find(stream.Name) < 0 {
			warnings = append(warnings, fmt.Sprintf("the dead letters in %q are no longer counted: to keep that stream, name it too", stream.Name))
		}
	}
	return warnings
}

// DropWarnings says that a group's letters outlive it, and that a new group of its name has to be told of them.
func (s *State) DropWarnings(name string) (warnings []string) {
	if s.LetterStreams == nil {
		return nil
	}
	for _, stream := range s.LetterStreams.Streams {
		if stream.Used {
			warnings = append(warnings, fmt.Sprintf(`any dead letters stay in %q. A new group %s counts them once a worker or "dunlin group set --dead-letter" names that stream`, stream.Name, name))
		}
	}
	return warnings
}

// declaredStreams takes an operator's word that all dead letters are in some streams.
func declaredStreams(names []string) (*LetterStreams, error) {
	declared := new(LetterStreams)
	for _, name := range names {
		if name == "" || strings.HasSuffix(name, "*") {
			return nil, invalid("dead_letter_streams", "has %.80q: name a whole stream, such as billing/failed", name)
		}
		if declared.find(name) < 0 {
			declared.Streams = append(declared.Streams, LetterStream{Name: name, Used: true})
		}
	}
	if !fitsRow(declared.Streams) {
		return nil, invalid("dead_letter_streams", "is too long: give at most %d names, with %d bytes together", letterStreamsMax, letterStreamBytesMax)
	}
	return declared, nil
}
