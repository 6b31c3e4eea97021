package protocol

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/google/uuid"

	"github.com/dunlindb/dunlin/internal/backup/segment"
)

// Request asks a node for the first segment of a span. It is self-contained: any node can serve
// it, and it can be repeated.
type Request struct {
	// Cluster guards against an address that leads to a node of another cluster.
	Cluster uuid.UUID `json:"cluster_id"`
	// Catalog is a catalog version that has the table. A node that is behind fetches it.
	Catalog uint64 `json:"catalog_version"`
	Table   uint32 `json:"table_id"`
	Level   string `json:"level"`
	segment.Span
	// Previous and Started are those of segment.Options.
	Previous []segment.Layer `json:"previous,omitempty"`
	Started  int64           `json:"started,omitempty"`
	// Recorded lets the node leave out of its read the windows in which the replicas have these sums.
	Recorded segment.Recorded `json:"recorded,omitempty"`
	// Size asks for a new segment that is smaller than usual.
	Size int `json:"size,omitempty"`
	// CutLayers is segment.Options.Cut. It travels as CutParameter, and not in the body.
	CutLayers bool `json:"-"`
}

// CutParameter is "true" in the URL of a request with CutLayers.
const CutParameter = "cut"

// MaxRequestBytes limits an encoded request. Each of its two keys may have a partition key and
// clustering values of 64 KiB, and the layers may have segment.MaxGroups groups.
const MaxRequestBytes = 1 << 20

// MaxReads is the most requests that a node serves at a time, and that a backup has in flight.
const MaxReads = 16

// Response is one segment. It is sent as a line of JSON, followed by the chunks of its new layers.
type Response struct {
	Table string `json:"table"` // its name
	// End is the key at which the segment ends. It is empty if the segment covers the whole span.
	End    segment.Key `json:"end,omitempty"`
	Layers []Stored    `json:"layers"`
	// Changed are the windows in which the replicas did not show the request's recorded sums.
	Changed []uint32 `json:"changed,omitempty"`
	// Reads is how many requests the node serves at a time.
	Reads int `json:"reads,omitempty"`
}

// Stored is a layer of a Response.
type Stored struct {
	segment.Layer
	// Kept is the index of the request's layer with the same rows, or -1: then Chunk has them.
	Kept   int    `json:"kept"`
	Rows   int    `json:"rows"`
	Bytes  int    `json:"bytes"` // uncompressed
	Length int    `json:"length,omitempty"`
	Chunk  []byte `json:"-"`
	// Skipped is the part of a kept layer's Rows and Bytes that was not read.
	Skipped segment.Volume `json:"skipped,omitzero"`
}

// Encode returns the pieces of the response's encoding, without copying its chunks.
func (r *Response) Encode() [][]byte {
	pieces := [][]byte{nil}
	for i := range r.Layers {
		l := &r.Layers[i]
		l.Length = len(l.Chunk)
		pieces = append(pieces, l.Chunk)
	}
	header, _ := json.Marshal(r) // it has only numbers and bytes
	pieces[0] = append(header, '\n')
	return pieces
}

// DecodeResponse reads the response to a request, and checks that it is complete and fits the
// request. The chunks alias body.
func DecodeResponse(body []byte, q *Request) (*Response, error) {
	header, chunks, found := bytes.Cut(body, []byte{'\n'})
	if !found {
		return nil, errors.New("the response has no header")
	}
	var r Response
	if err := json.Unmarshal(header, &r); err != nil {
		return nil, fmt.Errorf("the response's header: %w", err)
	}
	if len(r.End) > 0 && (segment.Span{After: q.After, Until: r.End}.Check() != nil || !q.ExtendsBeyond(r.End)) {
		return nil, errors.New("the response ends outside the requested span")
	}
	for i := range r.Layers {
		l := &r.Layers[i]
		isNew := l.Kept == -1 && 0 < l.Length && l.Length <= len(chunks)
		isKept := 0 <= l.Kept && l.Kept < len(q.Previous) && l.Length == 0 && len(l.Sum) > 0 && bytes.Equal(l.Sum, q.Previous[l.Kept].Sum)
		if !isNew && !isKept {
			return nil, fmt.Errorf("layer %d of the response is incomplete", i)
		}
		l.Chunk, chunks = chunks[:l.Length], chunks[l.Length:]
	}
	if len(chunks) > 0 {
		return nil, errors.New("the response is longer than its header says")
	}
	return &r, nil
}
