package parse

type (
	// CreateIndex is CREATE [CUSTOM] INDEX.
	CreateIndex struct {
		isStatement
		Index       string // empty if the statement gives none
		Table       Name
		IfNotExists bool
		Custom      bool
		Targets     []IndexTarget
		Class       *string // what follows USING
		Properties  []Property
	}

	// DropIndex is DROP INDEX.
	DropIndex struct {
		isStatement
		Index    Name
		IfExists bool
	}
)

// IndexTarget is a column, or a part of it such as keys(m).
type IndexTarget struct {
	Column string
	Part   string // "values", "keys", "entries" or "full"; empty for the column alone
}

// createIndex reads what follows CREATE.
func (p *parser) createIndex() *CreateIndex {
	s := &CreateIndex{Custom: p.accept("CUSTOM")}
	p.expect("INDEX")
	s.IfNotExists = p.ifNotExists()
	if !p.tok.is("ON") {
		s.Index = p.name()
	}
	p.expect("ON")
	s.Table = p.qualified()
	p.expect("(")
	if !p.tok.is(")") {
		s.Targets = separated(p, ",", p.indexTarget)
	}
	p.expect(")")
	if p.accept("USING") {
		s.Class = new(p.literalOf(String).Text)
	}
	if p.tok.is("WITH") {
		s.Properties = p.properties(nil)
	}
	return s
}

func (p *parser) indexTarget() IndexTarget {
	part := p.tok.value()
	for _, word := range []string{"VALUES", "KEYS", "ENTRIES", "FULL"} {
		if p.after(p.tok).is("(") && p.accept(word, "(") {
			column := p.name()
			p.expect(")")
			return IndexTarget{Column: column, Part: part}
		}
	}
	return IndexTarget{Column: p.name()}
}
