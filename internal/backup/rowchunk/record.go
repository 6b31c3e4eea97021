package rowchunk

// Record is a row, or the static row of a partition.
type Record struct {
	Partition  [][]byte // values of the partition key's columns
	Clustering [][]byte // values of the clustering columns; none if Static
	Static     bool
	// HasMarker says that the row exists even without cells, as after an INSERT.
	HasMarker bool
	Marker    Stamp
	Cells     []Cell
}

// Stamp says when something was written, and when it expires.
type Stamp struct {
	Timestamp int64  // microseconds
	TTL       uint32 // seconds; 0: it does not expire
	Expiry    int64  // Unix seconds, if it expires
}

// Expired reports whether the time to live has run out at now, in Unix seconds.
func (s Stamp) Expired(now int64) bool { return s.TTL > 0 && s.Expiry <= now }

// IngestColumn is the column id of the cells that hold a row's ingest times, by which it is tailed.
const IngestColumn uint16 = 0

// Cell is the value of a column, or one element of a column whose type is not frozen.
type Cell struct {
	Column uint16
	Stamp
	// Element is nil, or a set's element, a map's key, a list element's position (opaque bytes
	// that sort in the order of the list), or a field's number in two big-endian bytes.
	Element []byte
	Value   []byte
	// Ingested takes the place of Element and Value in IngestColumn. It is in microseconds.
	Ingested int64
}

// Newest returns the latest timestamp of the record.
func (r *Record) Newest() int64 {
	newest := r.base().Timestamp
	for i := range r.Cells {
		newest = max(newest, r.Cells[i].Timestamp)
	}
	return newest
}

// base is the stamp that a record's encoding names once, and that its cells usually share.
func (r *Record) base() Stamp {
	if r.HasMarker || len(r.Cells) == 0 {
		return r.Marker
	}
	return r.Cells[0].Stamp
}

// Flags of a record. Later formats may use the other bits.
const (
	recordStatic        = 1 << 0
	recordSamePartition = 1 << 1
	recordMarker        = 1 << 2
	recordFlags         = recordStatic | recordSamePartition | recordMarker
)

// Flags of a cell. Later formats may use the other bits.
const (
	cellOwnStamp = 1 << 0
	cellElement  = 1 << 1
	cellFlags    = cellOwnStamp | cellElement
)

const microsPerSecond = 1_000_000
