package logql

import (
	"bytes"
	"slices"

	"github.com/dunlindb/dunlin/internal/format/columns"
	"github.com/dunlindb/dunlin/internal/format/jsonwalk"
)

// Projection reduces events to what a program's result depends on, for one goroutine.
//
// It replaces an event's data with a substitute that the program treats alike. For example,
// sum by (status) (count_over_time({…} | json [1m])) gets { "status":"200"} for every object with
// that status, and a count by type gets no data at all. An event has the same substitute whether
// that is made of the data, by Reduce, or of the columns of a batch, by Substitute. So the ordinary
// Runner serves both, and replicas can compare events that one has in a batch and another as rows.
type Projection struct {
	needs
	program *Program
	runner  *Runner

	// The open batch. A column that the program does not need, or that the batch lacks, has no values.
	batch                 columns.Batch
	streams, types, forms columns.Dictionary
	fieldColumns          []columns.Dictionary // by field
	hasFields             bool
	data                  [][]byte // nil until an event needs its own data
	combinations          combinations

	// See projection_details.go.
	sparing      bool
	lengths      []int64 // of the open batch's lines; nil: unknown, or not needed
	idleMetadata bool    // no metadata of the open batch fills a slot

	shapes *shapeFilter // nil: every batch needs the line filters

	values     [][]byte // of the current event, by field
	scratch    []byte
	substitute []byte
}

// NewProjection returns a projection for the program.
func (p *Program) NewProjection() *Projection {
	n := p.needs()
	return &Projection{
		needs: n, program: p, runner: p.NewRunner(),
		fieldColumns: make([]columns.Dictionary, len(n.fields)), values: make([][]byte, len(n.fields)),
	}
}

// Reduce returns the type and the data as far as the result depends on them. The program's selector
// must admit the stream. The data is valid until the next call.
func (p *Projection) Reduce(stream, typ, data []byte) (_, _ []byte) {
	if !p.typ {
		typ = nil
	}
	switch {
	case p.keepsData(stream, typ, columns.FormOf(data)):
		return typ, data
	case !p.parses:
		return typ, nil
	case len(data) > maxLabelBytes: // its fields may exceed the limit on labels
		return typ, data
	}
	p.readFields(data)
	return typ, p.object()
}

// keepsData reports whether an event has no substitute for its data.
func (p *Projection) keepsData(stream, typ, form []byte) bool {
	if p.needsAllData() || p.program.SelectsByLine(stream) {
		return true
	}
	switch string(form) {
	case columns.FormObject:
		return false
	case columns.FormRecord:
		// With a selector on the level, the data alone can make a candidate, whatever the type.
		return p.recordLevel && (len(p.program.levelMatchers) > 0 || !p.namesLevel(typ))
	case columns.FormArray:
		// On names, the line is the whole array, and lengths has only a part of it.
		return p.parses || p.readsMetadata(stream) || (p.needs.length && !p.program.onLabels)
	}
	return p.parses // a string may hold JSON, and any other value is a text line
}

// needsForm reports whether keepsData depends on the form, for an event of this stream and type.
func (p *Projection) needsForm(stream, typ []byte) bool {
	return p.keepsData(stream, typ, []byte(columns.FormRecord)) || p.keepsData(stream, typ, []byte(columns.FormArray))
}

func (p *Projection) namesLevel(typ []byte) bool {
	p.scratch = appendNamedLevel(p.scratch[:0], typ)
	return len(p.scratch) > 0
}

// readsMetadata mirrors Runner.setPushedLabels.
func (p *Projection) readsMetadata(stream []byte) bool {
	if !p.metadata || p.idleMetadata {
		return false
	}
	p.runner.admit(stream)
	return p.program.keepsRest || !p.runner.pushed.complete
}

// admit makes the runner take a stream without applying the selector, which a scan has done. If the
// program does not depend on the stream, the name may be empty.
func (r *Runner) admit(stream []byte) {
	if r.streamKnown && bytes.Equal(stream, r.stream) {
		return
	}
	r.stream = append(r.stream[:0], stream...)
	r.streamKnown, r.streamMatches = true, true
	if r.program.onLabels {
		r.pushed.setStream(r.program, r.stream)
	}
}

// readFields sets the values from an object. As in flatStage, the first value that is not empty counts.
func (p *Projection) readFields(object []byte) {
	clear(p.values)
	p.scratch = p.scratch[:0]
	missing := len(p.values)
	if missing == 0 {
		return
	}
	p.runner.walker.Flatten(object, p.program.wanted.names, func(name, value []byte) bool {
		if field := slices.Index(p.fields, string(name)); field >= 0 && len(p.values[field]) == 0 {
			p.values[field] = jsonwalk.Text(value, &p.scratch)
			missing -= min(len(p.values[field]), 1)
		}
		return missing > 0
	})
}

// object returns a JSON object whose fields have the values.
func (p *Projection) object() []byte {
	object := append(p.substitute[:0], '{')
	separator := byte(' ') // without the space, a field named body would make the object an OTLP record
	for i, value := range p.values {
		if len(value) == 0 {
			continue
		}
		object = append(append(append(object, separator, '"'), p.fields[i]...), `":"`...)
		for _, b := range value {
			if b == '"' || b == '\\' {
				object = append(object, '\\')
			}
			object = append(object, b)
		}
		object, separator = append(object, '"'), ','
	}
	p.substitute = append(object, '}')
	return p.substitute
}

// Open turns to a batch, and reads the columns that the program needs of every event.
func (p *Projection) Open(b columns.Batch) (err error) {
	p.batch, p.data = b, nil
	p.chooseRunner()
	if err := p.openStreams(b); err != nil {
		return err
	}
	if p.typ {
		if p.types, err = b.Types(); err != nil {
			return err
		}
	}
	p.combinations.reset(b.Rows())
	p.combinations.add(p.types)
	p.openDetails()
	if p.needsAllData() {
		p.forms = columns.Dictionary{}
		return nil
	}
	p.combinations.add(p.streams)
	if p.form() {
		p.openFields()
	}
	return nil
}

func (p *Projection) openFields() {
	if p.forms, p.hasFields = p.batch.Field(columns.Form); !p.hasFields {
		p.forms = columns.Dictionary{}
		return
	}
	p.combinations.add(p.forms)
	for i, label := range p.fields {
		if p.fieldColumns[i], p.hasFields = p.batch.Field(label); !p.hasFields {
			return
		}
	}
	for _, column := range p.fieldColumns {
		p.combinations.add(column)
	}
}

// Combinations numbers the events of the batch: row r has numbers[r], which is below count.
// The rows of one number have the same type. They also have the same stream and substitute, unless
// Substitute fails for all of them.
func (p *Projection) Combinations() (numbers []uint16, count int) { return p.combinations.result() }

// Event returns the stream and the type of a row. Each is empty if the result does not depend on it.
func (p *Projection) Event(row uint16) (stream, typ []byte) {
	return valueAt(&p.streams, row), valueAt(&p.types, row)
}

func valueAt(column *columns.Dictionary, row uint16) []byte {
	if len(column.Values) == 0 {
		return nil
	}
	return column.Values[column.Codes[row]]
}

// Substitute returns the data that Reduce returns for a row, if the columns suffice for that.
// The data is valid until the next call.
func (p *Projection) Substitute(row uint16) (data []byte, ok bool) {
	stream, typ := p.Event(row)
	switch {
	case len(p.forms.Values) == 0:
		return nil, !p.needsForm(stream, typ)
	case p.keepsData(stream, typ, valueAt(&p.forms, row)):
		return nil, false
	case !p.parses:
		return nil, true
	case !p.hasFields:
		return nil, false
	}
	for i := range p.values {
		p.values[i] = valueAt(&p.fieldColumns[i], row)
	}
	return p.object(), true
}

// Data returns the data of a row. The first call for a batch decompresses the pack's text.
func (p *Projection) Data(row uint16) (_ []byte, err error) {
	if p.data == nil {
		if p.data, err = p.batch.Data(); err != nil {
			return nil, err
		}
	}
	return p.data[row], nil
}
