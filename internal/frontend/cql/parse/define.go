package parse

import "github.com/dunlindb/dunlin/internal/frontend/cql/wire"

func (p *parser) acceptKeyspace() bool { return p.accept("KEYSPACE") || p.accept("SCHEMA") }
func (p *parser) acceptTable() bool    { return p.accept("TABLE") || p.accept("COLUMNFAMILY") }
func (p *parser) ifExists() bool       { return p.accept("IF", "EXISTS") }
func (p *parser) ifNotExists() bool    { return p.accept("IF", "NOT", "EXISTS") }

func (p *parser) create() Statement {
	switch {
	case p.acceptKeyspace():
		return &CreateKeyspace{IfNotExists: p.ifNotExists(), Keyspace: p.name(), Properties: p.properties(nil)}
	case p.acceptTable():
		return p.createTable()
	case p.accept("TYPE"):
		return p.createType()
	case p.tok.is("INDEX"), p.tok.is("CUSTOM"):
		return p.createIndex()
	case p.accept("ROLE"):
		return &CreateRole{IfNotExists: p.ifNotExists(), Role: p.roleName(), RoleOptions: p.roleOptions()}
	case p.accept("USER"):
		s := &CreateRole{IfNotExists: p.ifNotExists(), Role: p.userName(), RoleOptions: p.userOptions()}
		s.Login = new(true)
		return s
	}
	p.accept("OR", "REPLACE")
	return p.otherObject()
}

func (p *parser) alter() Statement {
	switch {
	case p.acceptKeyspace():
		return &AlterKeyspace{IfExists: p.ifExists(), Keyspace: p.name(), Properties: p.properties(nil)}
	case p.acceptTable():
		return p.alterTable()
	case p.accept("TYPE"):
		return p.alterType()
	case p.accept("ROLE"):
		return &AlterRole{IfExists: p.ifExists(), Role: p.roleName(), RoleOptions: p.roleOptions()}
	case p.accept("USER"):
		return &AlterRole{IfExists: p.ifExists(), Role: p.userName(), RoleOptions: p.userOptions()}
	}
	return p.otherObject()
}

func (p *parser) drop() Statement {
	switch {
	case p.acceptKeyspace():
		return &DropKeyspace{IfExists: p.ifExists(), Keyspace: p.name()}
	case p.acceptTable():
		return &DropTable{IfExists: p.ifExists(), Table: p.qualified()}
	case p.accept("TYPE"):
		return &DropType{IfExists: p.ifExists(), Type: p.qualified()}
	case p.accept("INDEX"):
		return &DropIndex{IfExists: p.ifExists(), Index: p.qualified()}
	case p.accept("ROLE"):
		return &DropRole{IfExists: p.ifExists(), Role: p.roleName()}
	case p.accept("USER"):
		return &DropRole{IfExists: p.ifExists(), Role: p.userName()}
	}
	p.lacks(identities, "IDENTITY")
	return p.otherObject()
}

// otherObject refuses whatever else follows CREATE, ALTER or DROP.
func (p *parser) otherObject() Statement {
	p.lacks(views, "MATERIALIZED")
	p.lacks(functions, "FUNCTION", "AGGREGATE")
	p.lacks(triggers, "TRIGGER")
	p.noneOf("KEYSPACE, TABLE, TYPE, ROLE or USER")
	return nil
}

// properties reads WITH and what follows. CLUSTERING ORDER is allowed if there is a place for it.
func (p *parser) properties(order *[]Ordering) (all []Property) {
	p.expect("WITH")
	seen := map[string]bool{}
	for more := true; more; more = p.accept("AND") {
		p.lacks(compactStorage, "COMPACT")
		if order != nil && p.accept("CLUSTERING", "ORDER", "BY") {
			*order = append(*order, enclosed(p, p.ordering)...)
			continue
		}
		if seen[p.tok.value()] {
			p.syntaxf("Multiple definitions for property '%.64s'", p.tok.value())
		}
		seen[p.tok.value()] = true
		all = append(all, p.property())
	}
	return all
}

func (p *parser) property() Property {
	prop := Property{Name: p.name()}
	switch p.expect("="); {
	case p.tok.isName():
		prop.Value = p.name()
	case p.accept("{"):
		prop.Map = map[string]string{}
		for more := !p.tok.is("}"); more; more = p.accept(",") {
			key := p.constant()
			if _, seen := prop.Map[key]; seen {
				p.syntaxf("Multiple definitions for property '%.64s'", key)
			}
			p.expect(":")
			prop.Map[key] = p.constant()
		}
		p.expect("}")
	default:
		prop.Value = p.constant()
	}
	return prop
}

func (p *parser) constant() string {
	if l := p.literal(); l != nil {
		return l.Text
	}
	p.noneOf("a constant")
	return ""
}

// definitions reads (a, b), in which CQL allows more commas than are needed.
func (p *parser) definitions(item func()) {
	p.expect("(")
	item()
	for p.accept(",") {
		if !p.tok.is(",") && !p.tok.is(")") {
			item()
		}
	}
	p.expect(")")
}

func (p *parser) fieldDef() ColumnDef { return ColumnDef{Name: p.name(), Type: p.typ()} }

func (p *parser) columnDef() ColumnDef {
	c := p.fieldDef()
	c.Static = p.accept("STATIC")
	p.lacks(masks, "MASKED")
	return c
}

func (p *parser) createTable() *CreateTable {
	s := &CreateTable{IfNotExists: p.ifNotExists(), Table: p.qualified()}
	keys := 0
	p.definitions(func() {
		if p.accept("PRIMARY", "KEY") {
			keys++
			s.Partition, s.Clustering = p.primaryKey()
			return
		}
		c := p.columnDef()
		s.Columns = append(s.Columns, c)
		if p.accept("PRIMARY", "KEY") {
			keys++
			s.Partition = []string{c.Name}
		}
	})
	if p.tok.is("WITH") {
		s.Properties = p.properties(&s.Order)
	}
	switch {
	case keys == 0: // the spelling is Cassandra's
		p.fail(wire.Invalidf("No PRIMARY KEY specifed for table '%s' (exactly one required)", s.Table))
	case keys > 1:
		p.fail(wire.Invalidf("Multiple PRIMARY KEY specified for table '%s' (exactly one required)", s.Table))
	}
	return s
}

func (p *parser) primaryKey() (partition, clustering []string) {
	p.expect("(")
	partition = oneOrEnclosed(p, p.name)
	if p.accept(",") {
		clustering = separated(p, ",", p.name)
	}
	p.expect(")")
	return partition, clustering
}

func oneOrEnclosed[T any](p *parser, item func() T) []T {
	if p.tok.is("(") {
		return enclosed(p, item)
	}
	return []T{item()}
}

func (p *parser) alterTable() *AlterTable {
	s := &AlterTable{IfExists: p.ifExists(), Table: p.qualified()}
	switch {
	case p.accept("ADD"):
		s.IfColumn, s.Add = p.ifNotExists(), oneOrEnclosed(p, p.columnDef)
	case p.accept("DROP"):
		if p.after(p.tok).is("STORAGE") {
			p.lacks(compactStorage, "COMPACT")
		}
		s.IfColumn, s.Drop = p.ifExists(), oneOrEnclosed(p, p.name)
		if p.accept("USING") {
			p.expect("TIMESTAMP")
			if p.tok.isMarker() {
				p.noneOf("an integer")
			}
			s.DropTimestamp = p.markerOr(Integer)
		}
	case p.accept("RENAME"):
		s.IfColumn, s.Rename = p.ifExists(), separated(p, "AND", p.rename)
	case p.tok.is("WITH"):
		s.Properties = p.properties(nil)
	case p.accept("ALTER"):
		p.ifExists()
		p.name()
		p.lacks(masks, "MASKED", "DROP")
		p.expect("TYPE")
		p.fail(wire.Invalidf("Altering column types is no longer supported"))
	default:
		p.noneOf("ADD, DROP, RENAME or WITH")
	}
	return s
}

func (p *parser) rename() Rename {
	from := p.name()
	p.expect("TO")
	return Rename{from, p.name()}
}

func (p *parser) createType() *CreateType {
	s := &CreateType{IfNotExists: p.ifNotExists()}
	if p.after(p.tok).is(".") {
		s.Type.Keyspace = p.name()
		p.next()
	}
	if p.tok.isNativeType() {
		p.noneOf("a name that is not a built-in CQL type")
	}
	s.Type.Name = p.name()
	p.definitions(func() { s.Fields = append(s.Fields, p.fieldDef()) })
	return s
}

func (p *parser) alterType() *AlterType {
	s := &AlterType{IfExists: p.ifExists(), Type: p.qualified()}
	switch {
	case p.accept("ADD"):
		s.IfField, s.Add = p.ifNotExists(), new(p.fieldDef())
	case p.accept("RENAME"):
		s.IfField, s.Rename = p.ifExists(), separated(p, "AND", p.rename)
	case p.accept("ALTER"):
		p.name()
		p.expect("TYPE")
		p.fail(wire.Invalidf("Altering field types is no longer supported"))
	default:
		p.noneOf("ADD or RENAME")
	}
	return s
}

func (p *parser) describe() *Describe {
	s := &Describe{Full: p.accept("FULL", "SCHEMA")}
	s.Only = !s.Full && p.after(p.tok).is("KEYSPACE") && p.accept("ONLY")
	switch {
	case s.Full, p.accept("SCHEMA"):
		s.What = DescribeSchema
	case p.accept("KEYSPACE"):
		if s.What = DescribeKeyspace; p.tok.isName() {
			s.Name.Keyspace = p.name()
		}
	case p.accept("COLUMNFAMILIES"):
		s.What = DescribeTables
	case p.acceptTable():
		s.What, s.Name = DescribeTable, p.qualified()
	case p.accept("MATERIALIZED", "VIEW"):
		s.What, s.Name = DescribeView, p.qualified()
	default:
		s.What, s.Name = p.subject()
	}
	s.Internals = p.accept("WITH", "INTERNALS")
	return s
}

func (p *parser) subject() (Subject, Name) {
	if p.tok.kind == tokenWord && !p.after(p.tok).is(".") {
		switch what := Subject(p.tok.value()); what {
		case DescribeCluster, DescribeKeyspaces, DescribeTables, DescribeTypes, DescribeFunctions, DescribeAggregates:
			p.next()
			return what, Name{}
		case DescribeType, DescribeFunction, DescribeAggregate, DescribeIndex:
			p.next()
			return what, p.qualified()
		}
	}
	return DescribeAny, p.qualified()
}
