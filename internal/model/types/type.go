package types

import (
	"slices"
	"strings"
)

// Kind is a type without its parameters.
type Kind uint8

// The kinds. Their numbers are stored nowhere.
const (
	KindText Kind = iota + 1
	KindASCII
	KindBlob
	KindBoolean
	KindTinyint
	KindSmallint
	KindInt
	KindBigint
	KindFloat
	KindDouble
	KindTimestamp // milliseconds since the Unix epoch, signed 64 bit
	KindDate      // days, unsigned 32 bit with 1970-01-01 at 2^31
	KindTime      // nanoseconds of the day
	KindUUID
	KindTimeUUID
	KindInet
	KindVarint   // two's complement of any length
	KindDecimal  // a scale of 32 bit, then a varint: varint × 10^-scale
	KindDuration // months, days and nanoseconds
	KindList
	KindSet
	KindMap
	KindTuple
	KindUDT
	KindCounter // a bigint that is changed by increments; only a whole column can be one
)

var kinds = [...]struct {
	name string
	size int // of all values but the empty one; 0: it varies
}{
	KindText: {"text", 0}, KindASCII: {"ascii", 0}, KindBlob: {"blob", 0}, KindBoolean: {"boolean", 1},
	KindTinyint: {"tinyint", 1}, KindSmallint: {"smallint", 2}, KindInt: {"int", 4}, KindBigint: {"bigint", 8},
	KindFloat: {"float", 4}, KindDouble: {"double", 8}, KindTimestamp: {"timestamp", 8}, KindDate: {"date", 4},
	KindTime: {"time", 8}, KindUUID: {"uuid", 16}, KindTimeUUID: {"timeuuid", 16}, KindInet: {"inet", 0},
	KindVarint: {"varint", 0}, KindDecimal: {"decimal", 0}, KindDuration: {"duration", 0},
	KindList: {"list", 0}, KindSet: {"set", 0}, KindMap: {"map", 0}, KindTuple: {"tuple", 0}, KindUDT: {"udt", 0},
	KindCounter: {"counter", 8},
}

// String returns the kind's name in CQL.
func (k Kind) String() string { return kinds[k].name }

// Type is a CQL type. It is never changed once it is made. Compare types with Equal
// or by their Kind, never by pointer: those of the catalog are copies.
type Type struct {
	Kind Kind
	// Frozen says that a collection or user-defined type is one value. Tuples always are.
	Frozen bool
	// Of is the element of a list or set, key and value of a map, or the fields.
	Of []*Type

	// A user-defined type carries its whole definition.
	Keyspace, Name string
	Fields         []string
}

// The scalar types.
var (
	Text      = &Type{Kind: KindText}
	ASCII     = &Type{Kind: KindASCII}
	Blob      = &Type{Kind: KindBlob}
	Boolean   = &Type{Kind: KindBoolean}
	Tinyint   = &Type{Kind: KindTinyint}
	Smallint  = &Type{Kind: KindSmallint}
	Int       = &Type{Kind: KindInt}
	Bigint    = &Type{Kind: KindBigint}
	Float     = &Type{Kind: KindFloat}
	Double    = &Type{Kind: KindDouble}
	Timestamp = &Type{Kind: KindTimestamp}
	Date      = &Type{Kind: KindDate}
	Time      = &Type{Kind: KindTime}
	UUID      = &Type{Kind: KindUUID}
	TimeUUID  = &Type{Kind: KindTimeUUID}
	Inet      = &Type{Kind: KindInet}
	Varint    = &Type{Kind: KindVarint}
	Decimal   = &Type{Kind: KindDecimal}
	Duration  = &Type{Kind: KindDuration}
	Counter   = &Type{Kind: KindCounter}
)

// Scalars returns all types that have no parts and can be parts of others: all but Counter.
func Scalars() []*Type {
	return []*Type{Text, ASCII, Blob, Boolean, Tinyint, Smallint, Int, Bigint, Float, Double,
		Timestamp, Date, Time, UUID, TimeUUID, Inet, Varint, Decimal, Duration}
}

// Named returns the scalar type of a name in lower case, or nil.
func Named(name string) *Type {
	switch name {
	case "varchar":
		return Text
	case "counter":
		return Counter
	}
	for _, t := range Scalars() {
		if t.Kind.String() == name {
			return t
		}
	}
	return nil
}

// ListOf returns a list that is not frozen. Here and below, the parts are frozen if they were not.
func ListOf(element *Type) *Type { return &Type{Kind: KindList, Of: frozen(element)} }

// SetOf returns a set that is not frozen.
func SetOf(element *Type) *Type { return &Type{Kind: KindSet, Of: frozen(element)} }

// MapOf returns a map that is not frozen.
func MapOf(key, value *Type) *Type { return &Type{Kind: KindMap, Of: frozen(key, value)} }

// TupleOf returns a tuple.
func TupleOf(of ...*Type) *Type { return &Type{Kind: KindTuple, Frozen: true, Of: frozen(of...)} }

// UserType returns a user-defined type that is not frozen. Its fields stay as they were
// declared, since drivers show them so; each is one value all the same.
func UserType(keyspace, name string, fields []string, of []*Type) *Type {
	return &Type{Kind: KindUDT, Keyspace: keyspace, Name: name, Fields: fields, Of: of}
}

func frozen(of ...*Type) []*Type {
	out := make([]*Type, len(of))
	for i, t := range of {
		out[i] = t.Freeze()
	}
	return out
}

// Freeze returns the type whose values are written and read whole.
func (t *Type) Freeze() *Type {
	if !t.MultiCell() {
		return t
	}
	f := *t
	f.Frozen = true
	return &f
}

// MultiCell reports whether a column of the type has a cell for each element or field.
func (t *Type) MultiCell() bool { return !t.Frozen && (t.IsCollection() || t.Kind == KindUDT) }

// IsCollection reports whether it is a list, set or map, frozen or not.
func (t *Type) IsCollection() bool { return t.Kind >= KindList && t.Kind <= KindMap }

// IsScalar reports whether its values have no parts.
func (t *Type) IsScalar() bool { return t.Kind < KindList || t.Kind == KindCounter }

// IsText reports whether it is text or ascii.
func (t *Type) IsText() bool { return t.Kind == KindText || t.Kind == KindASCII }

// IsInteger reports whether its values are whole numbers.
func (t *Type) IsInteger() bool {
	return t.Kind >= KindTinyint && t.Kind <= KindBigint || t.Kind == KindVarint || t.Kind == KindCounter
}

// IsFloat reports whether it is float or double.
func (t *Type) IsFloat() bool { return t.Kind == KindFloat || t.Kind == KindDouble }

// IsNumber reports whether its values are numbers.
func (t *Type) IsNumber() bool { return t.IsInteger() || t.IsFloat() || t.Kind == KindDecimal }

// IsCalendar reports whether it is timestamp or date.
func (t *Type) IsCalendar() bool { return t.Kind == KindTimestamp || t.Kind == KindDate }

// Size returns how many bytes all values but the empty one have, or 0 if that varies.
func (t *Type) Size() int { return kinds[t.Kind].size }

// Part returns the type of the i-th of the parts that Split returns.
func (t *Type) Part(i int) *Type { return t.Of[i%len(t.Of)] }

// Has reports whether the type, or any part of it, is of the kind.
func (t *Type) Has(kind Kind) bool {
	return t.Kind == kind || slices.ContainsFunc(t.Of, func(p *Type) bool { return p.Has(kind) })
}

// Uses reports whether the type, or any part of it, has the name of a user-defined type.
func (t *Type) Uses(udt *Type) bool {
	return t.Keyspace == udt.Keyspace && t.Name == udt.Name || slices.ContainsFunc(t.Of, func(p *Type) bool { return p.Uses(udt) })
}

// Equal reports whether both are the same in all, also in what is frozen. Either may be nil.
func (t *Type) Equal(o *Type) bool {
	if t == o || t == nil || o == nil {
		return t == o
	}
	return t.Kind == o.Kind && t.Frozen == o.Frozen && t.Keyspace == o.Keyspace && t.Name == o.Name &&
		slices.Equal(t.Fields, o.Fields) && slices.EqualFunc(t.Of, o.Of, (*Type).Equal)
}

// Accepts reports whether values of o may be assigned to t, frozen or not. They may have
// to be normalized for it.
func (t *Type) Accepts(o *Type) bool {
	if t.Kind == o.Kind {
		return t.Keyspace == o.Keyspace && t.Name == o.Name && len(o.Of) <= len(t.Of) &&
			slices.EqualFunc(t.Of[:len(o.Of)], o.Of, (*Type).Accepts)
	}
	switch t.Kind {
	case KindBlob:
		return true
	case KindText:
		return o.Kind == KindASCII
	case KindUUID:
		return o.Kind == KindTimeUUID
	case KindVarint:
		return o.Kind == KindInt || Bigint.Accepts(o)
	case KindBigint:
		return o.Kind == KindTimestamp
	case KindTimestamp, KindTime:
		return o.Kind == KindBigint
	case KindDate:
		return o.Kind == KindInt
	}
	return false
}

// String returns the type as CQL writes it.
func (t *Type) String() string {
	s := t.Kind.String()
	if t.Kind == KindUDT {
		s = Quote(t.Name)
	} else if !t.IsScalar() {
		parts := make([]string, len(t.Of))
		for i, p := range t.Of {
			parts[i] = p.String()
		}
		s += "<" + strings.Join(parts, ", ") + ">"
	}
	if t.Frozen {
		return "frozen<" + s + ">"
	}
	return s
}
