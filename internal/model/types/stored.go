package types

import (
	"encoding/json"
	"errors"
	"fmt"
)

// The limits of a type. Without the second, a few user-defined types that each use
// the one before twice would be larger than any memory.
const (
	DepthMax = 32   // types within each other
	PartsMax = 4096 // types in it, at all depths
)

// Validate refuses a type that is malformed or too large. It takes at most PartsMax steps.
func (t *Type) Validate() error {
	left := PartsMax
	return t.validate(DepthMax, &left)
}

func (t *Type) validate(depth int, left *int) error {
	*left--
	switch {
	case t == nil || t.Kind < KindText || t.Kind > KindCounter:
		return errors.New("unknown type")
	case depth == 0 || *left < 0:
		return fmt.Errorf("a type is nested at most %d deep and has at most %d parts", DepthMax, PartsMax)
	case !t.wellFormed():
		return fmt.Errorf("malformed %s type", t.Kind)
	}
	for _, p := range t.Of {
		if err := p.validate(depth-1, left); err != nil {
			return err
		}
	}
	return nil
}

func (t *Type) wellFormed() bool {
	switch n := len(t.Of); t.Kind {
	case KindList, KindSet:
		return n == 1
	case KindMap:
		return n == 2
	case KindTuple:
		return n > 0
	case KindUDT:
		return n > 0 && n == len(t.Fields) && t.Name != ""
	default:
		return n == 0 && !t.Frozen
	}
}

// stored is how the catalog writes a type that has parts.
type stored struct {
	Kind     string   `json:"kind"`
	Frozen   bool     `json:"frozen,omitempty"`
	Of       []*Type  `json:"of"`
	Keyspace string   `json:"keyspace,omitempty"`
	Name     string   `json:"name,omitempty"`
	Fields   []string `json:"fields,omitempty"`
}

// MarshalJSON writes the type for the catalog: a scalar as its name, others as an object.
func (t *Type) MarshalJSON() ([]byte, error) {
	if t.IsScalar() {
		return json.Marshal(t.Kind.String())
	}
	return json.Marshal(stored{t.Kind.String(), t.Frozen, t.Of, t.Keyspace, t.Name, t.Fields})
}

// UnmarshalJSON reads what MarshalJSON wrote, into a new Type only: others are shared.
func (t *Type) UnmarshalJSON(raw []byte) error {
	if t.Kind != 0 {
		return fmt.Errorf("types: %s cannot be changed", t)
	}
	var s stored
	into := any(&s)
	if len(raw) > 0 && raw[0] == '"' {
		into = &s.Kind
	}
	if err := json.Unmarshal(raw, into); err != nil {
		return err
	}
	for kind := KindText; kind <= KindCounter; kind++ {
		if kind.String() == s.Kind {
			*t = Type{kind, s.Frozen, s.Of, s.Keyspace, s.Name, s.Fields}
			return t.Validate()
		}
	}
	return fmt.Errorf("types: unknown type %q", s.Kind)
}
