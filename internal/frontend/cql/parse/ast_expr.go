package parse

// Expr is a term or a selector: a pointer to one of the types of this file. A term has no
// Column, Field, Element or Slice in it.
type Expr interface {
	Offset() int
	// String returns the expression as errors show it. See also [Selector.Name].
	String() string
}

// Kind is the lexical kind of a literal, as errors call it.
type Kind string

// The kinds of literals.
const (
	String   Kind = "STRING"   // without quotes and escapes
	Integer  Kind = "INTEGER"  // with its sign
	Float    Kind = "FLOAT"    // also NaN, Infinity and -Infinity, spelled so
	Boolean  Kind = "BOOLEAN"  // true or false, spelled so
	UUID     Kind = "UUID"     // of any version
	Hex      Kind = "HEX"      // with its 0x
	Duration Kind = "DURATION" // 1h30m, PT1H30M or P0000-00-00T01:30:00, with its sign
)

type (
	// Literal is a constant.
	Literal struct {
		Pos
		Kind Kind
		Text string
	}

	// Null is NULL.
	Null struct{ Pos }

	// Marker is ? or :name. Each has an index of its own, from 0 in the order of the text.
	Marker struct {
		Pos
		Index int
		Name  string
	}

	// Column is the name of a column.
	Column struct {
		Pos
		Name string
	}

	// Call is a call of a function; token, writetime, maxwritetime and ttl are among them.
	Call struct {
		Pos
		Keyspace, Name string
		Args           []Expr
		Star           bool // count(*) or count(1), without Args
	}

	// Cast is CAST(Expr AS Type).
	Cast struct {
		Pos
		Expr Expr
		Type *Type
	}

	// Hint is (Type)Expr.
	Hint struct {
		Pos
		Type *Type
		Expr Expr
	}

	// Binary is arithmetic.
	Binary struct {
		Pos
		Op          byte // one of + - * / %
		Left, Right Expr
	}

	// Negation is -Expr.
	Negation struct {
		Pos
		Expr Expr
	}

	// List is [a, b].
	List struct {
		Pos
		Elements []Expr
	}

	// Braces is the set {a, b}, or with Values the map {a: x, b: y}. {} is either.
	Braces struct {
		Pos
		Keys, Values []Expr
	}

	// UDT is {field: x}. In a selector it may also mean a map whose keys are columns.
	UDT struct {
		Pos
		Fields []string
		Values []Expr
	}

	// Tuple is (a, b). With one element it is only parentheses, unless a tuple is wanted.
	Tuple struct {
		Pos
		Elements []Expr
	}

	// Field is Of.Name.
	Field struct {
		Pos
		Of   Expr
		Name string
	}

	// Element is Of[Key].
	Element struct {
		Pos
		Of, Key Expr
	}

	// Slice is Of[From..To]. An open end is nil.
	Slice struct {
		Pos
		Of, From, To Expr
	}
)

// Type is a type as it is written: a native one such as int; list, set, map, tuple or frozen
// with the right number of types in Of; or, if User is set, one that is to be looked up.
type Type struct {
	Keyspace, Name string
	Of             []*Type
	User           bool
}
