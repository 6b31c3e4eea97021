package admin

import (
	"net/http"

	"github.com/dunlindb/dunlin/internal/model/schema"
	"github.com/dunlindb/dunlin/internal/model/schemadiff"
)

// This file gives the audit log the old and new values of what a request changes.

// currentSchema is empty before the node is a member.
func (s *Server) currentSchema() *schema.Schema {
	if s.env.Catalog != nil {
		if doc := s.env.Catalog.Document(); doc != nil {
			return &doc.Schema
		}
	}
	return &schema.Schema{}
}

// auditChange is called before the change is made. The line then has the values also after a timeout,
// which may have made it.
func (s *Server) auditChange(w http.ResponseWriter, change schema.Change) {
	before := s.currentSchema()
	if after, err := change(*before); err == nil {
		w.(*audited).detail = schemadiff.Between(before, &after).String()
	}
}

// auditReplication is called after a change of the layout, with the schema from before it.
func (s *Server) auditReplication(w http.ResponseWriter, keyspace string, before *schema.Schema) {
	was, is := before.Keyspace(keyspace), s.currentSchema().Keyspace(keyspace)
	if was != nil && is != nil && !was.Target().Equal(is.Target()) {
		w.(*audited).detail = schemadiff.Replication(was, is).String()
	}
}
