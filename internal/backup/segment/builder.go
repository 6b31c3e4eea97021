package segment

import (
	"bytes"
	"errors"
	"fmt"
	"iter"
	"slices"
	"sync"

	"github.com/dunlindb/dunlin/internal/model/record"
	"github.com/dunlindb/dunlin/internal/process/elastic"
)

const (
	// DefaultSize is the size of a new segment. Smaller ones compress worse and lengthen the index.
	// Larger ones make an overwritten row cost more.
	DefaultSize = 2 << 20
	// Growth is how many times its first size a segment may reach before it is divided.
	Growth = 4
	// MaxLayers is the most layers that a builder compares.
	MaxLayers = 64

	sumSize = 16
	// rowOverhead is the memory that a builder needs for a row besides its bytes.
	rowOverhead = 24
	// tinyBytes is the size up to which a builder allocates only what it needs. A cluster may have
	// thousands of tables with no more.
	tinyBytes = 32 << 10
)

// Layer describes the rows of a segment that share a chunk. layers.go says which rows those are.
type Layer struct {
	// Newest is not below the newest timestamp of any row.
	Newest int64 `json:"newest"`
	// Sum is the checksum of the rows. Without one the layer never matches, and is stored again.
	Sum []byte `json:"sum,omitempty"`
	// Content lets a later backup skip the layer's rows. Without it they are read.
	Content *Content `json:"content,omitempty"`
}

// CheckLayers returns an error unless a builder accepts the layers.
func CheckLayers(layers []Layer) error {
	if len(layers) > MaxLayers {
		return fmt.Errorf("%d layers, at most %d", len(layers), MaxLayers)
	}
	for i := 1; i < len(layers); i++ {
		if layers[i].Newest <= layers[i-1].Newest {
			return errors.New("the layers are not in the order of their timestamps")
		}
	}
	return nil
}

// Options configure a Builder.
type Options struct {
	// Table is part of each checksum, so that no other table's chunk ever matches.
	Table uint32
	// Size is that of a new segment, in bytes of keys and rows.
	Size int
	// Previous are the layers that an earlier backup has stored for the span.
	Previous []Layer
	// Started is the timestamp at which the backup began. Newer rows get a layer of their own:
	// writes with such timestamps are still arriving, and will change its checksum.
	Started int64

	// Shape, if set, gives each layer a Content, which also needs Span and Dropped.
	Shape   *record.Shape
	Span    Span
	Dropped int
	// Cut makes new layers of a table with windows small, so that a dropped window costs little.
	Cut bool
	// Skipped are windows, in ascending order, of which the builder gets no rows. The caller has
	// shown that the span has exactly the rows of Previous in them, and must ask Whole afterwards.
	Skipped []uint32

	// Worker is told of each pass over a row, also through Part.Rows. It may be nil.
	Worker *elastic.Worker
}

// Builder collects the rows of one segment.
type Builder struct {
	opts    Options
	entries []byte // keys and rows, as record.AppendEntry writes them
	rows    []row
	last    Key // of the last row
	sized   int // how many rows it took to reach Options.Size; 0: it is not reached
}

type row struct {
	end    int    // in entries
	newest int64  // timestamp
	window uint32 // as in Group
	layer  int32  // a Part's number
}

// NewBuilder returns a builder of a segment without rows.
func NewBuilder(opts Options) *Builder {
	b := released.Get().(*Builder)
	b.opts = opts
	return b
}

// released are empty builders that have kept their memory.
var released = sync.Pool{New: func() any { return new(Builder) }}

// Release lets another segment use the builder's memory. Neither the builder nor the rows of its
// parts may be used afterwards.
func (b *Builder) Release() {
	if cap(b.entries) > 2*DefaultSize {
		return
	}
	*b = Builder{entries: b.entries[:0], rows: b.rows[:0]}
	released.Put(b)
}

// Add appends a row, whose key must be above the previous one's.
func (b *Builder) Add(key Key, fragment []byte, newest int64) {
	if size := record.EntrySize(key, fragment); size > cap(b.entries)-len(b.entries) {
		b.grow(size)
	}
	b.entries = record.AppendEntry(b.entries, key, fragment)
	b.rows = append(b.rows, row{end: len(b.entries), newest: newest, window: b.windowOf(key)})
	b.last = append(b.last[:0], key...)
	b.did(fragment)
	if b.sized == 0 && b.Size() >= b.opts.Size {
		b.sized = len(b.rows)
	}
}

func (b *Builder) isWindowed() bool { return b.opts.Shape != nil && b.opts.Shape.Window > 0 }

// windowOf returns 0 for a malformed key, for which contentOf then gives no content.
func (b *Builder) windowOf(key Key) uint32 {
	if !b.isWindowed() {
		return 0
	}
	position, err := key.Parse()
	if err == nil && position.Suffix == nil {
		return staticWindow
	}
	window, _ := b.opts.Shape.WindowOf(position.Suffix)
	return window
}

// did counts a pass over a row, in which each KiB is as much work as a small row.
func (b *Builder) did(row []byte) { b.opts.Worker.Did(1 + len(row)>>10) }

// grow makes room for an entry. A segment that is not tiny gets all its memory at once: growing
// by quarters, as append does, would allocate and copy five times its size.
func (b *Builder) grow(entry int) {
	if len(b.entries) < tinyBytes {
		return
	}
	// Half as much again holds the page that fills the segment. Only one with earlier layers grows further.
	step := b.opts.Size + b.opts.Size/2
	b.entries = slices.Grow(b.entries, max(step, entry))
	b.rows = slices.Grow(b.rows, len(b.rows)*step/len(b.entries))
}

// Size is the memory that the rows take, in bytes.
func (b *Builder) Size() int { return len(b.entries) + rowOverhead*len(b.rows) }

// Full reports whether the segment should end before another row.
func (b *Builder) Full() bool {
	if len(b.opts.Previous) == 0 {
		return b.Size() >= b.opts.Size
	}
	return b.Size() >= Growth*b.opts.Size
}

// Last is the key of the last row.
func (b *Builder) Last() Key { return b.last }

// Part is a layer of a finished segment.
type Part struct {
	Layer
	// Kept is the index of the previous layer that has the same rows, or -1 for a new layer.
	Kept  int
	Count int // rows
	Bytes int // of keys and rows
	// Skipped is the part of Count and Bytes that was not read. Only a kept layer has any.
	Skipped Volume

	builder *Builder
	number  int32
}

// Rows yields the key and the encoded row of each row that was read of the layer, in key order.
func (p *Part) Rows() iter.Seq2[Key, []byte] {
	return func(yield func(Key, []byte) bool) {
		for i, r := range p.builder.rows {
			if r.layer != p.number {
				continue
			}
			key, fragment, _, _ := record.NextEntry(p.builder.entry(i)) // Add has written it
			if !yield(key, fragment) {
				return
			}
			p.builder.did(fragment)
		}
	}
}

// Worker is that of the part's builder.
func (p *Part) Worker() *elastic.Worker { return p.builder.opts.Worker }

func (b *Builder) entry(i int) []byte {
	if i == 0 {
		return b.entries[:b.rows[0].end]
	}
	return b.entries[b.rows[i-1].end:b.rows[i].end]
}

// Finish returns the segment's layers in timestamp order, and the key at which it ends.
//
// stopped is the key up to which the span was read, or nil if it was read to its end. The result
// is nil in the same case, unless the builder ends the segment sooner: the caller then reads the
// rest of the span as a new one.
func (b *Builder) Finish(stopped Key) (parts []Part, end Key) {
	parts, end = b.cut(stopped)
	if b.opts.Shape != nil {
		b.describe(parts, end)
	}
	return parts, end
}

// cut is Finish without the contents.
func (b *Builder) cut(stopped Key) (parts []Part, end Key) {
	parts, kept := b.compare()
	// A large segment that has to be stored again anyway goes back to the size of a new one.
	// So does one that has outgrown its limit and lost a layer by that, or it would lose another
	// with each row that is added.
	outgrown := stopped != nil && kept < len(b.opts.Previous)
	if b.Size() <= 2*b.opts.Size || b.sized == len(b.rows) || kept > 0 && !outgrown {
		return parts, bytes.Clone(stopped)
	}
	b.rows = b.rows[:b.sized]
	parts, _ = b.compare()
	key, _, _, _ := record.NextEntry(b.entry(b.sized - 1)) // Add has written it
	return parts, bytes.Clone(key)
}
