package exec

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"slices"
	"sync/atomic"

	"github.com/dunlindb/dunlin/internal/frontend/cql/parse"
	"github.com/dunlindb/dunlin/internal/frontend/cql/plan"
	"github.com/dunlindb/dunlin/internal/frontend/cql/system"
	"github.com/dunlindb/dunlin/internal/frontend/cql/wire"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/model/types"
)

// id is a hash: of a statement, or of columns. It is the same on all nodes.
type id [16]byte

// statement is a text that was parsed.
type statement struct {
	id       id
	ast      parse.Statement
	kind     kind
	markers  int
	keyspace string // for the names in it that have none
	textSize int

	last   atomic.Pointer[planned]
	weight int         // in the cache
	used   atomic.Bool // since the cache last looked
}

// planned is the plan of a statement by one version of the catalog.
type planned struct {
	*plan.Plan
	version  schema.Version
	columns  []wire.Column // of the result
	metadata id
	shifts   bool // a client may know other columns
}

// bound is a statement with the values of a request.
type bound struct {
	*statement
	*planned
	values []wire.Value
}

func (c *call) parse(text []byte) (*statement, error) {
	if len(text) > largeText {
		if err := c.grow(large); err != nil {
			return nil, err
		}
	}
	ast, markers, err := parse.Parse(string(text))
	if err != nil {
		return nil, err
	}
	s := &statement{ast: ast, kind: kindOf(ast), markers: markers, textSize: len(text)}
	if !qualified(ast) { // else USE must not change the id: the Java driver does not recover from that
		s.keyspace = cmp.Or(string(c.request.Keyspace), c.session.Keyspace)
	}
	hash := sha256.New()
	hash.Write(append(binary.AppendUvarint(nil, uint64(len(s.keyspace))), s.keyspace...))
	hash.Write(text)
	copy(s.id[:], hash.Sum(nil))
	return s, nil
}

// qualified reports whether a statement means the same in whatever keyspace it is run.
func qualified(ast parse.Statement) bool {
	var name parse.Name
	switch s := ast.(type) {
	case *parse.Use, *parse.CreateKeyspace, *parse.AlterKeyspace, *parse.DropKeyspace:
		return true
	case *parse.Batch:
		return !slices.ContainsFunc(s.Statements, func(s parse.Statement) bool { return !qualified(s) })
	case *parse.Select:
		name = s.Table
	case *parse.Insert:
		name = s.Table
	case *parse.Update:
		name = s.Table
	case *parse.Delete:
		name = s.Table
	case *parse.Truncate:
		name = s.Table
	case *parse.CreateTable:
		name = s.Table
	case *parse.AlterTable:
		name = s.Table
	case *parse.DropTable:
		name = s.Table
	case *parse.CreateIndex:
		name = s.Table
	case *parse.DropIndex:
		name = s.Index
	case *parse.CreateType:
		name = s.Type
	case *parse.AlterType:
		name = s.Type
	case *parse.DropType:
		name = s.Type
	}
	return name.Keyspace != ""
}

// errStale says that values which were encoded for a statement's markers mean something else now.
var errStale = errors.New("cql: the types of the markers have changed")

// plan returns the plan by the newest catalog. System tables are the same in all: drivers try some
// that do not exist when they connect, also to a node that is alone.
func (c *call) plan(s *statement) (*planned, error) {
	if q, ok := s.ast.(*parse.Select); ok && system.IsKeyspace(cmp.Or(q.Table.Keyspace, s.keyspace)) {
		if v := c.env.Catalog.View(); v != nil {
			return s.planBy(v)
		}
	}
	return fresh(c, s.planBy)
}

// planBy returns the plan by a view. Only the last one is kept.
func (s *statement) planBy(v *schema.View) (_ *planned, err error) {
	before := s.last.Load()
	if before != nil && before.version == v.Version {
		return before, nil
	}
	p := &planned{Plan: new(plan.Plan), version: v.Version}
	if plan.Handles(s.ast) {
		if p.Plan, err = plan.New(s.ast, s.markers, s.keyspace, v); err != nil {
			return nil, err
		}
	}
	if p.Select != nil {
		p.columns, p.shifts = p.Select.Columns, p.Select.Shifts
	}
	if p.metadata = hashOf(p.columns); before != nil {
		if hashOf(p.Markers) != hashOf(before.Markers) {
			return nil, errStale
		}
		p.shifts = p.shifts || before.shifts || p.metadata != before.metadata
	}
	s.last.Store(p)
	return p, nil
}

func hashOf(columns []wire.Column) (sum id) {
	h := sha256.New()
	var b []byte
	for _, c := range columns {
		b = appendType(append(append(b[:0], c.Name...), 0), c.Type)
		h.Write(b)
	}
	return id(h.Sum(b[:0])[:len(sum)])
}

func appendType(b []byte, t *types.Type) []byte {
	b = append(append(append(b, t.Kind.String()...), t.Name...), '<')
	for _, field := range t.Fields {
		b = append(append(b, field...), 0)
	}
	for _, part := range t.Of {
		b = appendType(b, part)
	}
	return append(b, '>')
}

func (c *call) prepare() (wire.Result, error) {
	c.kind = kindPrepare
	s, err := c.parse(c.request.Text)
	if err != nil {
		return nil, err
	}
	if s.kind == kindRole && parse.HasPassword(string(c.request.Text)) { // others could try ids until one is known
		return nil, wire.Invalidf("A statement with a password cannot be prepared, since its id is a hash of its text: send it as a query")
	}
	p, err := c.plan(s)
	if err != nil {
		return nil, err
	}
	if known := c.prepared.get(s.id[:]); known != nil { // other clients have its columns of then
		before := known.last.Load()
		p.shifts = p.shifts || before.shifts || p.metadata != before.metadata
	}
	if err := c.prepared.put(s); err != nil {
		return nil, err
	}
	return &wire.Prepared{ID: s.id[:], MetadataID: p.metadata[:], Markers: p.Markers, PartitionKey: p.PartitionKey, Columns: p.columns}, nil
}

// bind finds the statement, its plan and its values.
func (c *call) bind(from *wire.Statement) (b bound, err error) {
	if from.ID == nil {
		b.statement, err = c.parse(from.Text)
	} else if b.statement = c.prepared.get(from.ID); b.statement == nil {
		err = unprepared(from.ID)
	}
	if err != nil {
		return b, err
	}
	if c.kind != kindBatch {
		c.kind = b.kind
	}
	if b.planned, err = c.plan(b.statement); errors.Is(err, errStale) {
		c.prepared.forget(b.statement)
		return b, unprepared(from.ID)
	} else if err != nil {
		return b, err
	}
	if b.values = from.Values; len(c.request.Names) > 0 {
		b.values, err = byName(b.Markers, c.request.Names, from.Values)
	} else if len(b.values) != b.markers {
		err = wire.Invalidf("Invalid amount of bind variables: there were %d markers(?) in CQL but %d bound variables", b.markers, len(b.values))
	}
	return b, err
}

func unprepared(id []byte) error {
	err := wire.Errorf(wire.CodeUnprepared, "Prepared query with ID %.32x not found (either the query was not prepared on this host "+
		"(maybe the host has been restarted?) or you have prepared too many queries and it has been evicted from the internal cache)", id)
	err.ID = id
	return err
}

// byName puts named values in the order of the markers.
func byName(markers []wire.Column, names [][]byte, values []wire.Value) ([]wire.Value, error) {
	given := make(map[string]wire.Value, len(names))
	for i, name := range names {
		given[string(name)] = values[i]
	}
	ordered := make([]wire.Value, len(markers))
	for i, m := range markers {
		var ok bool
		if ordered[i], ok = given[m.Name]; !ok {
			return nil, wire.Invalidf("Invalid amount of bind variables: no value is named %s", m.Name)
		}
	}
	return ordered, nil
}
