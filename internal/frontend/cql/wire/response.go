package wire

import (
	"math"
	"net/netip"
	"slices"

	"github.com/dunlindb/dunlin/internal/model/types"
)

// Response is a node's frame as a client reads it.
type Response struct {
	Op        Opcode
	Warnings  []string
	Result    Result              // OpResult
	Err       *Error              // OpError
	Event     Event               // OpEvent
	Supported map[string][]string // OpSupported
}

// DecodeResponse decodes in place. Rows without metadata get columns that are blank.
func DecodeResponse(h Header, body []byte) (Response, error) {
	d, r := decoder{rest: body}, Response{Op: h.Op}
	if h.Flags&FlagWarnings != 0 {
		r.Warnings = d.strings()
	}
	switch h.Op {
	case OpResult:
		r.Result = d.result(h.Version)
	case OpError:
		r.Err = d.error(h.Version)
	case OpEvent:
		r.Event = d.event()
	case OpSupported:
		r.Supported = map[string][]string{}
		for range d.count(4) {
			key := d.string()
			r.Supported[key] = d.strings()
		}
	}
	return r, d.err
}

func (d *decoder) string() string { return string(d.text(d.short())) }

func (d *decoder) strings() (all []string) {
	for range d.count(2) {
		all = append(all, d.string())
	}
	return all
}

// upTo reads a count of four bytes.
func (d *decoder) upTo(most int) int {
	n := d.int()
	if n < 0 || n > most {
		d.fail(tooShort)
		return 0
	}
	return n
}

func (d *decoder) address() netip.Addr {
	a, ok := netip.AddrFromSlice(d.take(d.byte()))
	if !ok {
		d.fail("Invalid IP address")
	}
	return a
}

func (d *decoder) event() Event {
	if topicNamed(d.string()) == TopicSchema {
		return d.schemaChange()
	}
	return NodeChange{d.string(), netip.AddrPortFrom(d.address(), uint16(d.int()))}
}

func (d *decoder) schemaChange() *SchemaChange {
	c := &SchemaChange{Change: d.string(), Target: d.string(), Keyspace: d.string()}
	if c.Target != TargetKeyspace {
		c.Name = d.string()
	}
	return c
}

func (d *decoder) error(version int) *Error {
	e := &Error{Code: Code(d.int()), Message: d.string()}
	switch e.Code {
	case CodeUnavailable:
		e.Consistency, e.Required, e.Alive = d.consistency(), d.int(), d.int()
	case CodeWriteTimeout:
		e.Consistency, e.Received, e.Required = d.consistency(), d.int(), d.int()
		e.WriteType = WriteType(d.string())
		if e.WriteType == WriteCAS && version >= V5 {
			d.short() // contentions
		}
	case CodeWriteFailure:
		e.Consistency, e.Received, e.Required = d.consistency(), d.int(), d.int()
		if version < 5 {
			d.int() // the number of replicas that failed
		} else {
			for range d.upTo(len(d.rest)) {
				d.address()
				d.short() // why it failed
			}
		}
		e.WriteType = WriteType(d.string())
	case CodeReadTimeout:
		e.Consistency, e.Received, e.Required = d.consistency(), d.int(), d.int()
		e.DataPresent = d.byte() != 0
	case CodeFunctionFailure:
		e.Keyspace, e.Function, e.Arguments = d.string(), d.string(), d.strings()
	case CodeAlreadyExists:
		e.Keyspace, e.Table = d.string(), d.string()
	case CodeUnprepared:
		e.ID = d.shortBytes()
	}
	return e
}

func (d *decoder) result(version int) Result {
	switch kind := d.int(); kind {
	case resultVoid:
	case resultRows:
		r := d.metadata()
		r.Values = make([][]byte, len(r.Columns)*d.upTo(len(d.rest)/4/max(len(r.Columns), 1)))
		for i := range r.Values {
			r.Values[i] = d.bytes()
		}
		return r
	case resultSetKeyspace:
		return SetKeyspace(d.string())
	case resultPrepared:
		return d.prepared(version)
	case resultSchemaChange:
		return d.schemaChange()
	default:
		d.fail("Unknown kind %d of a result", kind)
	}
	return nil
}

func (d *decoder) prepared(version int) *Prepared {
	p := &Prepared{ID: d.shortBytes()}
	if version >= V5 {
		p.MetadataID = d.shortBytes()
	}
	flags, markers := d.int(), d.upTo(math.MaxUint16)
	if version >= V4 {
		for range d.upTo(markers) {
			p.PartitionKey = append(p.PartitionKey, uint16(d.short()))
		}
	}
	p.Markers = d.columns(markers, flags)
	p.Columns = d.metadata().Columns
	return p
}

func (d *decoder) metadata() *Rows {
	flags, columns := d.int(), d.upTo(math.MaxUint16)
	r := &Rows{NoMetadata: flags&noMetadata != 0}
	if flags&morePages != 0 {
		r.PagingState = d.bytes()
	}
	if flags&metadataChanged != 0 {
		r.NewMetadataID = d.shortBytes()
	}
	r.Columns = d.columns(columns, flags)
	return r
}

func (d *decoder) columns(n, flags int) []Column {
	all := make([]Column, n)
	for i := 0; i < n && flags&noMetadata == 0; i++ {
		c := all[0]
		if i == 0 || flags&oneTable == 0 {
			c.Keyspace, c.Table = d.string(), d.string()
		}
		c.Name, c.Type = d.string(), d.typeOf(0)
		all[i] = c
	}
	return all
}

// depthMax is deeper than any type that a node has.
const depthMax = 256

// typeOf reads a type. The protocol does not say whether it is frozen.
func (d *decoder) typeOf(depth int) *types.Type {
	id := d.short()
	if id == customType {
		class := d.string()
		for kind, later := range laterTypes {
			if later.since > 0 && later.class == class {
				id = int(typeIDs[kind])
			}
		}
	}
	kind := slices.Index(typeIDs[:], uint16(id))
	if kind <= 0 || depth > depthMax {
		d.fail("Unknown type %#x", id)
		return nil
	}
	t, parts := &types.Type{Kind: types.Kind(kind)}, 0
	switch t.Kind {
	case types.KindList, types.KindSet:
		parts = 1
	case types.KindMap:
		parts = 2
	case types.KindTuple:
		parts = d.count(2)
	case types.KindUDT:
		t.Keyspace, t.Name, parts = d.string(), d.string(), d.count(4)
	}
	for i := 0; i < parts && d.err == nil; i++ {
		if t.Kind == types.KindUDT {
			t.Fields = append(t.Fields, d.string())
		}
		t.Of = append(t.Of, d.typeOf(depth+1))
	}
	return t
}
