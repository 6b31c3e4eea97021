package plan

import (
	"slices"

	"github.com/dunlindb/dunlin/internal/frontend/cql/parse"
	"github.com/dunlindb/dunlin/internal/frontend/cql/system"
	"github.com/dunlindb/dunlin/internal/frontend/cql/wire"
	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/model/types"
)

// Verb is the kind of a Write.
type Verb string

// The verbs.
const (
	Insert Verb = "INSERT"
	Update Verb = "UPDATE"
	Delete Verb = "DELETE"
)

// Write is the plan of an INSERT, UPDATE or DELETE.
type Write struct {
	Verb  Verb
	Table *schema.TableView
	// Reads says that it needs a list as it is stored.
	Reads bool
	// StampedHere says that no client decides its timestamp.
	StampedHere bool
	// Counters says that its table has counters. The cells of an UPDATE are then amounts to add.
	Counters bool

	where                *where
	ifClause             ifClause
	static, regular      []operation
	timestamp, ttl, json term
	rows                 bool // it names whole primary keys
	single               bool // at most one, column by column
}

func (a *analysis) batch(b *parse.Batch) {
	a.plan.Batch, a.plan.Logged = true, !b.Unlogged && !b.Counter
	if b.Using.TTL != nil {
		refuse("Global TTL on the BATCH statement is not supported.")
	}
	a.table = &schema.TableView{Table: &schema.Table{}} // a batch may be empty, and have a marker
	for _, s := range b.Statements {
		a.plan.Writes = append(a.plan.Writes, a.write(s))
	}
	if a.plan.Conditional {
		a.checkConditionalBatch(b)
	}
	checkCounterBatch(b, a.plan.Writes)
	if b.Using.Timestamp == nil {
		return
	}
	timestamp := a.term(b.Using.Timestamp, receiver{"[timestamp]", types.Bigint})
	for _, w := range a.plan.Writes {
		if w.timestamp.eval != nil {
			refuse("Timestamp must be set either on BATCH or individual statements")
		}
		w.timestamp = timestamp
	}
}

func (a *analysis) write(s parse.Statement) (w *Write) {
	switch s := s.(type) {
	case *parse.Insert:
		w = a.begin(Insert, s.Table, s.Using)
		w.ifClause.notExists = s.IfNotExists
		a.insert(w, s)
	case *parse.Update:
		w = a.begin(Update, s.Table, s.Using)
		a.conditions(w, s.If)
		a.assignments(w, s.Set)
		w.where = a.where(s.Where)
	case *parse.Delete:
		w = a.begin(Delete, s.Table, s.Using)
		a.conditions(w, s.If)
		for _, target := range s.Targets {
			a.removal(w, target)
		}
		w.where = a.where(s.Where)
	}
	a.checkKeys(w)
	a.checkRows(w)
	if w.ifClause.given() {
		a.checkConditional(w)
	}
	w.single = !slices.ContainsFunc(w.where.all, func(r *relation) bool { return r.op == schema.In || r.tuple != nil })
	return w
}

func (a *analysis) begin(verb Verb, table parse.Name, using parse.Using) *Write {
	if a.open(table); system.IsKeyspace(a.table.Keyspace) {
		check(wire.Unauthorizedf("%s keyspace is not user-modifiable.", a.table.Keyspace))
	}
	counters := a.table.HasCounters()
	if counters {
		checkCounterWrite(verb, using)
	}
	return &Write{
		Verb: verb, Table: a.table, Counters: counters, StampedHere: counters || a.table.AppendOnly || a.view.Keyspace(a.table.Keyspace).StampHere,
		timestamp: a.term(using.Timestamp, receiver{"[timestamp]", types.Bigint}), ttl: a.term(using.TTL, receiver{"[ttl]", types.Int}),
	}
}

func (w *Write) add(c *schema.Column, op operation) {
	if c.Role == schema.Static {
		w.static = append(w.static, op)
	} else {
		w.regular = append(w.regular, op)
	}
}

func (a *analysis) insert(w *Write, s *parse.Insert) {
	if len(s.Columns) != len(s.Values) {
		refuse("Unmatched column names/values")
	}
	values := map[*schema.Column]term{}
	for i, name := range s.Columns {
		c := a.column(name)
		if _, twice := values[c]; twice {
			refuse("The column names contains duplicates")
		}
		values[c] = a.term(s.Values[i], into(c))
	}
	w.where, w.json = &where{}, a.term(s.JSON, receiver{"[json]", types.Text})
	for i := range a.table.Columns { // in the order in which cells are stored
		c := &a.table.Columns[i]
		value, given := values[c]
		if s.JSON != nil {
			a.step(0)
			value, given = fromJSON(c, s.DefaultUnset).needed("Invalid unset value for column %s", c.Name), true
		}
		if given && c.IsKey() {
			w.where.all = append(w.where.all, &relation{columns: []*schema.Column{c}, op: schema.Equal, values: []term{value}})
		} else if given {
			w.add(c, set(c, value))
		}
	}
	a.sort(w.where)
}

// checkKeys refuses a WHERE clause that could only be met by reading.
func (a *analysis) checkKeys(w *Write) {
	switch missing := w.where.free(a.partition); {
	case w.where.tokens != nil:
		refuse("The token function cannot be used in WHERE clauses for %s statements", w.Verb)
	case len(missing) > 0:
		refuse("Some partition key parts are missing: %s", names(missing, ", "))
	case w.where.partition == nil:
		refuse("Only EQ and IN relation are supported on the partition key (unless you use the token() function) for %s statements", w.Verb)
	}
	for _, r := range w.where.all {
		switch {
		case r.op == schema.ContainsKey:
			refuse("Cannot use %s with CONTAINS KEY", w.Verb)
		case r.op == schema.Contains:
			refuse("Cannot use %s with CONTAINS", w.Verb)
		case r.slice() && w.Verb == Update && r.columns[0].IsKey():
			refuse("Slice restrictions are not supported on the clustering columns in UPDATE statements")
		}
	}
}

// checkRows refuses clustering columns that do not go with what is written.
func (a *analysis) checkRows(w *Write) {
	onlyStatic := w.static != nil && w.regular == nil && w.ifClause.regular == nil
	switch missing := w.where.free(a.clustering); {
	case onlyStatic && !w.where.restricts(schema.Clustering):
	case onlyStatic && w.Verb != Insert:
		refuse("Invalid restrictions on clustering columns since the %s statement modifies only static columns", w.Verb)
	case len(missing) > 0 && w.Verb != Delete:
		refuse("Some clustering keys are missing: %s", names(missing, ", "))
	}
	if a.checkPrefix(w.where); w.where.filter != nil {
		other := slices.DeleteFunc(a.table.Ordered(), func(c *schema.Column) bool { return c.IsKey() || w.where.on(c) == nil })
		refuse("Non PRIMARY KEY columns found in where clause: %s", names(other, ", "))
	}
	_, n := w.where.leading(a.clustering)
	if w.rows = n == len(a.clustering); !w.rows && w.regular != nil && !w.ifClause.given() {
		refuse("Range deletions are not supported for specific columns")
	}
}
