package catalog

import (
	"fmt"

	"github.com/google/uuid"

	"github.com/dunlindb/dunlin/internal/cluster/document"
)

// StoredDocument reads the document in a node's meta store; ErrNoCatalog if there is none.
func StoredDocument(meta Meta) (*document.Document, error) {
	stored, err := loadStored(meta)
	if err != nil {
		return nil, err
	}
	return stored.doc, nil
}

func loadStored(meta Meta) (*decided, error) {
	stored, err := readStored(meta)
	switch {
	case err != nil:
		return nil, fmt.Errorf("catalog: read the stored catalog: %w", err)
	case stored == nil:
		return nil, ErrNoCatalog
	}
	return stored, nil
}

// Restored returns the changes to the meta store of a stopped node that make it a member of a new
// cluster, with the same members and tables, and with retention suspended. Copies of one cluster's
// nodes that are restored under one name form one cluster, without having to agree on anything, and
// no node of the original cluster deals with them.
func Restored(meta Meta, name string) (map[string][]byte, error) {
	stored, err := loadStored(meta)
	if err != nil {
		return nil, err
	}
	d := stored.doc.Clone()
	d.Name = name
	d.Cluster = uuid.NewSHA1(d.Cluster, []byte("restored as "+name))
	d.Generation = restoredGeneration(stored.doc)
	// Drivers would follow these addresses into the original cluster, which accepts their logins.
	// Each member records its own again when it runs.
	for i := range d.Layout.Members {
		d.Layout.Members[i].CQL = ""
	}
	// The original cluster may have lengthened a period since the copy, and the copy's rows have aged.
	d.Schema = d.Schema.WithRetentionSuspended()
	d.Schema = d.Schema.WithUndoSuspended() // it may also have undropped a table
	d.Schema.Stamp(&stored.doc.Schema, d.Number)
	encoded, err := document.Encode(&d, stored.encoded)
	if err != nil {
		return nil, err
	}
	if _, err := decode(encoded.Bundle(nil, 0), nil, stored); err != nil {
		return nil, err
	}
	// An open vote, and the record that this node was removed, are of the original cluster.
	values := map[string][]byte{documentKey: encoded.Root, acceptorKey: nil, goneKey: nil}
	for _, p := range encoded.Without(stored.encoded) {
		values[partKey(p.Hash)] = p.Raw
	}
	for _, m := range d.Layout.Members {
		values[peerPrefix+m.ID.String()] = nil
	}
	return values, nil
}

// RestoredAs reports whether a document is that of a cluster which was restored under a name.
// The id tells: a founded cluster's is random (version 4), a restored one's is a hash (version 5).
func RestoredAs(d *document.Document, name string) bool {
	return d.Name == name && d.Cluster.Version() == 5
}

// restoredGeneration makes the newest of the copies' documents win. The copies were made at
// different times, so the votes for that document may be lost, and a majority with an older one
// would deny that it was decided. A later generation is adopted without votes.
//
// All versions of one layout change share a generation, since the generation is part of the
// number by which replicas recognize the ranges that they have received in that change.
func restoredGeneration(d *document.Document) uint64 {
	if c := d.Layout.Change; c != nil {
		return d.Generation + c.ID
	}
	return d.Generation + d.Number
}
