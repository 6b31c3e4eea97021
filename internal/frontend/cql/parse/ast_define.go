package parse

// Property is name = value after WITH. No name comes twice in a statement.
type Property struct {
	Name  string
	Value string            // the text of a literal, or a word
	Map   map[string]string // not nil if the value is in braces
}

// ColumnDef is a column of a table or a field of a type.
type ColumnDef struct {
	Name   string
	Type   *Type
	Static bool
}

// Rename is From TO To.
type Rename struct{ From, To string }

type (
	// CreateKeyspace is CREATE KEYSPACE.
	CreateKeyspace struct {
		isStatement
		Keyspace    string
		IfNotExists bool
		Properties  []Property
	}

	// AlterKeyspace is ALTER KEYSPACE.
	AlterKeyspace struct {
		isStatement
		Keyspace   string
		IfExists   bool
		Properties []Property
	}

	// DropKeyspace is DROP KEYSPACE.
	DropKeyspace struct {
		isStatement
		Keyspace string
		IfExists bool
	}

	// CreateTable is CREATE TABLE. It has exactly one primary key, however that was written.
	CreateTable struct {
		isStatement
		Table                 Name
		IfNotExists           bool
		Columns               []ColumnDef
		Partition, Clustering []string
		Order                 []Ordering
		Properties            []Property
	}

	// AlterTable is ALTER TABLE, with one of Add, Drop, Rename and Properties.
	AlterTable struct {
		isStatement
		Table      Name
		IfExists   bool
		Add        []ColumnDef
		Drop       []string
		Rename     []Rename
		Properties []Property
		IfColumn   bool // ADD IF NOT EXISTS, DROP IF EXISTS or RENAME IF EXISTS

		DropTimestamp Expr // nil, or the integer *Literal of DROP … USING TIMESTAMP
	}

	// DropTable is DROP TABLE.
	DropTable struct {
		isStatement
		Table    Name
		IfExists bool
	}

	// Truncate is TRUNCATE.
	Truncate struct {
		isStatement
		Table Name
	}

	// CreateType is CREATE TYPE.
	CreateType struct {
		isStatement
		Type        Name
		IfNotExists bool
		Fields      []ColumnDef
	}

	// AlterType is ALTER TYPE, with Add or Rename.
	AlterType struct {
		isStatement
		Type     Name
		IfExists bool
		Add      *ColumnDef
		Rename   []Rename
		IfField  bool // ADD IF NOT EXISTS or RENAME IF EXISTS
	}

	// DropType is DROP TYPE.
	DropType struct {
		isStatement
		Type     Name
		IfExists bool
	}

	// Describe is DESCRIBE.
	Describe struct {
		isStatement
		What      Subject
		Name      Name // of a keyspace: in Name.Keyspace, empty for the current one
		Full      bool // FULL SCHEMA
		Only      bool // ONLY KEYSPACE
		Internals bool // WITH INTERNALS
	}
)

// Subject is what DESCRIBE is asked about.
type Subject string

// The subjects of DESCRIBE.
const (
	DescribeAny        Subject = "" // whatever has the name; without a dot it is in Name.Name
	DescribeCluster    Subject = "cluster"
	DescribeSchema     Subject = "schema"
	DescribeKeyspaces  Subject = "keyspaces"
	DescribeKeyspace   Subject = "keyspace"
	DescribeTables     Subject = "tables"
	DescribeTable      Subject = "table"
	DescribeTypes      Subject = "types"
	DescribeType       Subject = "type"
	DescribeFunctions  Subject = "functions"
	DescribeFunction   Subject = "function"
	DescribeAggregates Subject = "aggregates"
	DescribeAggregate  Subject = "aggregate"
	DescribeIndex      Subject = "index"
	DescribeView       Subject = "materialized view"
)
