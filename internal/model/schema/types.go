package schema

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/dunlindb/dunlin/internal/model/types"
)

// Whatever uses a user-defined type carries its whole definition, so that values are read
// without looking anything up. A change of the type therefore rewrites all that use it.

// Type finds a user-defined type, not frozen; nil if there is none.
func (s *Schema) Type(keyspace, name string) *types.Type {
	if at, ok := s.typeAt(keyspace, name); ok {
		return s.Types[at]
	}
	return nil
}

// TypesOf returns the user-defined types of a keyspace by name. The slice must not be changed.
func (s *Schema) TypesOf(keyspace string) []*types.Type {
	from, _ := s.typeAt(keyspace, "")
	to, _ := s.typeAt(keyspace+"\x00", "")
	return s.Types[from:to:to]
}

func (s *Schema) typeAt(keyspace, name string) (at int, ok bool) {
	return slices.BinarySearchFunc(s.Types, name, func(t *types.Type, name string) int {
		return cmp.Or(cmp.Compare(t.Keyspace, keyspace), cmp.Compare(t.Name, name))
	})
}

// CreateType adds a type that types.UserType has made.
func CreateType(t *types.Type) Change {
	return func(s Schema) (Schema, error) {
		at, exists := s.typeAt(t.Keyspace, t.Name)
		switch {
		case s.Keyspace(t.Keyspace) == nil:
			return s, fmt.Errorf("schema: type %s: there is no keyspace %s", t.Name, t.Keyspace)
		case exists:
			return s, &ExistsError{Name: "type " + t.Keyspace + "." + t.Name}
		}
		if err := validateType(t); err != nil {
			return s, err
		}
		made := types.UserType(t.Keyspace, t.Name, nil, nil)
		for i, name := range t.Fields {
			if err := s.addField(made, Field{name, t.Of[i]}); err != nil {
				return s, err
			}
		}
		next := s.Clone()
		next.Types = slices.Insert(next.Types, at, made)
		if err := validateType(made); err != nil {
			return s, err
		}
		return next.fit()
	}
}

// Field is a field of a user-defined type.
type Field struct {
	Name string
	Type *types.Type
}

// TypeAlteration is what is to change of a user-defined type. Values are stored by the
// positions of their fields, so none can go, and new ones come last.
type TypeAlteration struct {
	Add    []Field
	Rename map[string]string // old names to new ones, all at once
}

// AlterType changes a user-defined type, also in the types and columns that use it.
func AlterType(keyspace, name string, a TypeAlteration) Change {
	return func(s Schema) (Schema, error) {
		was := s.Type(keyspace, name)
		if was == nil {
			return s, &NotFoundError{Type: keyspace + "." + name}
		}
		t := types.UserType(keyspace, name, slices.Clone(was.Fields), slices.Clone(was.Of))
		for _, old := range slices.Sorted(maps.Keys(a.Rename)) {
			i := slices.Index(was.Fields, old)
			if i < 0 {
				return s, fmt.Errorf("schema: type %s.%s has no field %s", keyspace, name, old)
			}
			t.Fields[i] = a.Rename[old]
		}
		for _, f := range a.Add {
			if err := s.addField(t, f); err != nil {
				return s, err
			}
		}
		if t.Equal(was) {
			return s, ErrUnchanged
		}
		return s.withType(t)
	}
}

func (s *Schema) addField(t *types.Type, f Field) error {
	of, err := s.resolve(t.Keyspace, f.Type)
	switch {
	case err != nil:
		return fmt.Errorf("schema: type %s.%s: field %s: %w", t.Keyspace, t.Name, f.Name, err)
	case of.Uses(t):
		return fmt.Errorf("schema: type %s.%s: field %s would make the type contain itself", t.Keyspace, t.Name, f.Name)
	}
	t.Fields, t.Of = append(t.Fields, f.Name), append(t.Of, of)
	return nil
}

// withType returns the schema with another definition of a type, wherever that is.
func (s Schema) withType(udt *types.Type) (Schema, error) {
	if err := validateType(udt); err != nil {
		return s, err
	}
	put := func(t *types.Type) *types.Type {
		if sameName(t, udt) {
			return udt
		}
		return nil
	}
	next := s.Clone()
	for i, t := range s.Types {
		next.Types[i] = replace(t, put)
	}
	var changed []*Table
	for _, t := range s.Tables {
		if !t.uses(udt) {
			continue
		}
		own := next.edit(t)
		own.Columns, changed = slices.Clone(t.Columns), append(changed, own)
		for i, c := range t.Columns {
			own.Columns[i].Type = replace(c.Type, put)
		}
	}
	next, err := next.fit() // first: it bounds the work of the others
	if err != nil {
		return s, err
	}
	for _, t := range changed {
		if err := s.Table(t.ID).checkChange(t); err != nil {
			return s, fmt.Errorf("schema: table %s: %w", t.FullName(), err)
		}
		if err := t.validate(); err != nil {
			return s, err
		}
	}
	return next, next.validateTypes()
}

// InUseError refuses to drop a type. It has the names of the types and tables that use it.
type InUseError struct {
	Name          string // with its keyspace
	Types, Tables []string
}

// Error says what to do.
func (e *InUseError) Error() string {
	return fmt.Sprintf("type %s is used by %s: drop those first", e.Name, strings.Join(slices.Concat(e.Types, e.Tables), ", "))
}

// DropType drops a user-defined type that nothing uses; else the error is an *InUseError.
func DropType(keyspace, name string) Change {
	return func(s Schema) (Schema, error) {
		at, ok := s.typeAt(keyspace, name)
		if !ok {
			return s, &NotFoundError{Type: keyspace + "." + name}
		}
		udt, used := s.Types[at], &InUseError{Name: keyspace + "." + name}
		for _, t := range s.TypesOf(keyspace) {
			if t != udt && t.Uses(udt) {
				used.Types = append(used.Types, t.Name)
			}
		}
		for _, t := range s.Tables {
			if t.uses(udt) {
				used.Tables = append(used.Tables, t.Name)
			}
		}
		if len(used.Types)+len(used.Tables) > 0 {
			return s, used
		}
		next := s.Clone()
		next.Types = slices.Delete(next.Types, at, at+1)
		return next, nil
	}
}

// resolve returns a type for use in a keyspace, with its user-defined types as the schema has
// them: whoever asks for a change may have looked them up in an earlier version.
func (s *Schema) resolve(keyspace string, t *types.Type) (_ *types.Type, err error) {
	if err := t.Validate(); err != nil {
		return nil, err
	}
	t = replace(t, func(udt *types.Type) *types.Type {
		now := s.Type(udt.Keyspace, udt.Name)
		if now == nil || udt.Keyspace != keyspace {
			err = fmt.Errorf("keyspace %s has no type %s.%s", keyspace, udt.Keyspace, udt.Name)
		}
		return now
	})
	return t, cmp.Or(err, t.Validate())
}

// replace returns t with what put returns in the places of its user-defined types. For nil it
// looks into their fields. What stays is shared.
func replace(t *types.Type, put func(udt *types.Type) *types.Type) *types.Type {
	if t.Kind == types.KindUDT {
		if now := put(t); now != nil && t.Frozen {
			return now.Freeze()
		} else if now != nil {
			return now
		}
	}
	of := make([]*types.Type, len(t.Of))
	for i, part := range t.Of {
		of[i] = replace(part, put)
	}
	if slices.Equal(of, t.Of) {
		return t
	}
	own := *t
	own.Of = of
	return &own
}

func sameName(t, o *types.Type) bool { return t.Name == o.Name && t.Keyspace == o.Keyspace }

// uses is false for an offline table, which keeps its own definitions until it comes online.
func (t *Table) uses(udt *types.Type) bool {
	return t.Offline == nil && t.Keyspace == udt.Keyspace && slices.ContainsFunc(t.Columns, func(c Column) bool { return c.Type.Uses(udt) })
}

// readsAs reports whether values of t mean the same as values of next. Fields of user-defined
// types may have other names there, and with grow there may be more. The keyspace may be another.
func readsAs(t, next *types.Type, grow bool) bool {
	of := next.Of
	if grow && t.Kind == types.KindUDT {
		of = of[:min(len(of), len(t.Of))]
	}
	return t.Kind == next.Kind && t.Frozen == next.Frozen && t.Name == next.Name &&
		slices.EqualFunc(t.Of, of, func(a, b *types.Type) bool { return readsAs(a, b, grow) })
}

func (s *Schema) validateTypes() error {
	for _, t := range s.Types {
		if err := validateType(t); err != nil {
			return err
		}
	}
	for i, t := range s.Types {
		if at, _ := s.typeAt(t.Keyspace, t.Name); at != i || s.Keyspace(t.Keyspace) == nil {
			return fmt.Errorf("schema: type %s.%s is listed twice, out of order, or without its keyspace", t.Keyspace, t.Name)
		}
	}
	return nil
}

func validateType(t *types.Type) error {
	if t == nil || t.Kind != types.KindUDT || t.Frozen || len(t.Name) > IdentifierMax {
		return fmt.Errorf("schema: a keyspace's type must be user-defined, not frozen, and have a name of up to %d bytes", IdentifierMax)
	}
	if err := t.Validate(); err != nil {
		return fmt.Errorf("schema: type %s.%s: %w", t.Keyspace, t.Name, err)
	}
	names := make(map[string]bool, len(t.Fields))
	for _, name := range t.Fields {
		if name == "" || len(name) > IdentifierMax || names[name] {
			return fmt.Errorf("schema: type %s.%s: field %.100q: field names must be unique, and have 1 to %d bytes", t.Keyspace, t.Name, name, IdentifierMax)
		}
		names[name] = true
	}
	return nil
}
