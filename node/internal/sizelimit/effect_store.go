package sizelimit

import (
	"bytes"
	"encoding/json"
	"fmt"

	"github.com/dunlindb/dunlin/storage"
)

// effectKey is in the meta store while a limit is in force.
const effectKey = "sizelimit/effect"

// storedEffect is an effect and its copy in the meta store.
type storedEffect struct {
	effect
	loaded bool
	stored []byte // nil: the store has none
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
	s.loaded, s.stored = true, text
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

// save stores the effect if it has changed.
func (s *storedEffect) save(meta *storage.Meta) error {
	var text []byte
	if len(s.Limits) > 0 {
		text, _ = json.Marshal(s.effect) // it has only numbers
	}
	if bytes.Equal(text, s.stored) {
		return nil
	}
	if err := meta.Set(effectKey, text); err != nil {
		return fmt.Errorf("store the effect of the last drop: %w", err)
	}
	s.stored = text
	return nil
}
