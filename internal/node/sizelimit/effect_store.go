package sizelimit

import (
	"bytes"
	"encoding/json"
	"fmt"
	"time"

	"github.com/dunlindb/dunlin/storage"
)

// effectKey is in the meta store while a limit is in force.
const effectKey = "sizelimit/effect"

// baselineEvery is how often a baseline is stored while nothing else changes. It has the size of every
// window, and differs at each measurement.
const baselineEvery = time.Minute

// storedEffect is an effect and its copy in the meta store.
type storedEffect struct {
	effect
	loaded   bool
	outline  []byte // of the stored copy; nil: the store has none
	storedAt time.Time
}

// load reads the stored copy, unless it has done so before.
func (s *storedEffect) load(meta *storage.Meta) error {
	if s.loaded {
		return nil
	}
	text, found, err := meta.Get(effectKey)
	if err != nil {
		return fmt.Errorf("read the effect of the last drop: %w", err)
	}
	if found {
		if err := s.decode(text); err != nil {
			return fmt.Errorf("decode the effect of the last drop: %w", err)
		}
	}
	s.loaded, s.outline = true, s.encodeOutline()
	return nil
}

func (e *effect) decode(text []byte) error {
	*e = effect{}
	if err := json.Unmarshal(text, e); err != nil {
		return err
	}
	if e.Last != nil && e.Last.Returned { // it may be long ago, and so must not allow a large step
		e.Last = nil
	}
	return nil
}

// encodeOutline leaves out the figures of the baseline. It returns nil if there is nothing to store.
func (e *effect) encodeOutline() []byte {
	if len(e.Limits) == 0 {
		return nil
	}
	outline := *e
	if outline.Next != nil {
		outline.Next = &baseline{}
	}
	text, _ := json.Marshal(outline) // it has only numbers
	return text
}

// save stores the effect if it has changed.
func (s *storedEffect) save(meta *storage.Meta) error {
	outline := s.encodeOutline()
	baselineIsDue := s.Next != nil && time.Since(s.storedAt) >= baselineEvery
	if bytes.Equal(outline, s.outline) && !baselineIsDue {
		return nil
	}
	var text []byte
	if outline != nil {
		text, _ = json.Marshal(s.effect)
	}
	if err := meta.Set(effectKey, text); err != nil {
		return fmt.Errorf("store the effect of the last drop: %w", err)
	}
	s.outline, s.storedAt = outline, time.Now()
	return nil
}
