package parse

// Pos is where something begins: its offset in the text, in bytes.
type Pos int32

// Offset returns the position, of whatever embeds it.
func (p Pos) Offset() int { return int(p) }

// Statement is a pointer to one of the statements of this package.
type Statement interface{ statement() }

type isStatement struct{}

func (isStatement) statement() {}

// Name is the name of a table, type or function. Keyspace is empty if the text names none.
type Name struct{ Keyspace, Name string }

// String returns the name with its keyspace, if it has one.
func (n Name) String() string {
	if n.Keyspace == "" {
		return n.Name
	}
	return n.Keyspace + "." + n.Name
}

// Select is SELECT.
type Select struct {
	isStatement
	Table          Name
	JSON, Distinct bool
	Selectors      []Selector // nil is *
	Where          []Relation
	GroupBy        []Expr
	OrderBy        []Ordering
	// The limits are nil, an integer *Literal or a *Marker.
	PerPartitionLimit, Limit Expr
	AllowFiltering           bool
}

// Selector is a column of a result.
type Selector struct {
	Expr  Expr
	Alias string
}

// Ordering is a column of ORDER BY or of CLUSTERING ORDER BY.
type Ordering struct {
	Column     string
	Descending bool
}

// Relation is a part of WHERE.
//
// Left is a *Column, a *Tuple of columns, a *Call of token with columns, or an *Element of
// a column. After In, Right is a *Marker, or a *Tuple of the choices, which may be none.
// What a tuple of columns is compared with is a *Tuple or a *Marker.
type Relation struct {
	Left  Expr
	Op    Op
	Right Expr
}

// Op is the operator of a relation, as it is written.
type Op string

// The operators of relations.
const (
	Equal          Op = "="
	NotEqual       Op = "!="
	Less           Op = "<"
	LessOrEqual    Op = "<="
	Greater        Op = ">"
	GreaterOrEqual Op = ">="
	In             Op = "IN"
	NotIn          Op = "NOT IN"
	Contains       Op = "CONTAINS"
	ContainsKey    Op = "CONTAINS KEY"
)

// Using is the USING clause. Each part is nil, an integer *Literal or a *Marker.
type Using struct{ Timestamp, TTL Expr }

// Insert is INSERT, either with Columns and Values (not always equally many) or with JSON.
type Insert struct {
	isStatement
	Table        Name
	Columns      []string
	Values       []Expr
	JSON         Expr // a string *Literal or a *Marker
	DefaultUnset bool
	IfNotExists  bool
	Using        Using
}

// Update is UPDATE.
type Update struct {
	isStatement
	Table Name
	Using Using
	Set   []Assignment
	Where []Relation
	If    Conditions
}

// Conditions is the IF clause of an UPDATE or a DELETE. The zero value is none.
type Conditions struct {
	Exists bool
	// Columns compare a *Column, or an *Element or *Field of one.
	Columns []Relation
}

// Assignment is a part of SET.
//
// Target is a *Column, or an *Element or *Field of one. Value has no column in it,
// except that for a column c it may be the *Binary c + term, c - term or term + c,
// with that very column. c += term and c -= term come in this form too.
type Assignment struct{ Target, Value Expr }

// Delete is DELETE.
type Delete struct {
	isStatement
	Table   Name
	Targets []Expr // as those of assignments; nil is the whole row
	Using   Using  // without TTL
	Where   []Relation
	If      Conditions
}

// Batch is BEGIN BATCH. Its markers are numbered through.
type Batch struct {
	isStatement
	Unlogged   bool
	Counter    bool
	Using      Using
	Statements []Statement // *Insert, *Update, *Delete
}

// Use is USE.
type Use struct {
	isStatement
	Keyspace string
}
