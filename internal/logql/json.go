package logql

import (
	"encoding/json"

	"github.com/dunlindb/dunlin/internal/format/jsonwalk"
)

// object returns the line if it is a JSON object. Otherwise it sets the error label and returns nil.
func (r *Runner) object() []byte {
	text := jsonwalk.Trim(r.line)
	if len(text) == 0 || text[0] != '{' || r.unchecked && !json.Valid(text) {
		r.fail(jsonError)
		return nil
	}
	r.unchecked = false
	return text
}

// extract is setField for a JSON value.
func (r *Runner) extract(slot int, value []byte) bool {
	slot = r.vacancy(slot)
	if slot == noSlot || !r.reserve(len(value)) {
		return false
	}
	r.values[slot] = jsonwalk.Text(value, &r.scratch)
	return len(r.values[slot]) > 0
}

// flatStage is json without parameters. It fills the slots; Runner.labels finds the other fields.
type flatStage struct{}

func (s *flatStage) run(r *Runner) bool {
	object := r.object()
	if object == nil {
		return true
	}
	r.parsed(s, object)
	missing := r.missingFields(object, true)
	if missing == 0 {
		return true
	}
	r.walker.Flatten(object, r.program.wanted.names, func(name, value []byte) bool {
		if slot, ok := r.program.slots[string(name)]; ok && r.extract(slot, value) {
			missing--
		}
		return missing > 0
	})
	return true
}

func (s *flatStage) listFields(r *Runner, object []byte) {
	r.walker.Flatten(object, nil, func(name, value []byte) bool {
		return r.listField(name, jsonwalk.Text(value, &r.scratch))
	})
}

// pathStage is json with parameters.
type pathStage struct {
	paths jsonPaths // their ids are slots
	slots []int
}

func (s *pathStage) run(r *Runner) bool {
	object := r.object()
	if object == nil {
		return true
	}
	missing := len(s.slots)
	r.paths.Follow(object, &s.paths, func(slot int, value []byte) bool {
		if r.extract(slot, value) {
			missing--
		}
		return missing > 0
	})
	return true
}
