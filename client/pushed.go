package client

import (
	"encoding/json"

	"github.com/dunlindb/dunlin/internal/format/jsonwalk"
	"github.com/dunlindb/dunlin/internal/format/labelset"
)

// Pushed is an event as a sender has pushed it to Loki's API.
type Pushed struct {
	Tenant   string // X-Scope-OrgID; "default" for a push without that header
	Labels   map[string]string
	Line     string
	Metadata map[string]string // the line's structured metadata; nil if it has none
}

// Pushed decodes the stream's name and the data of an event. It returns false unless the stream
// is a set of labels, such as loki/default/prod/{app="cart",namespace="prod"}.
func (e Event) Pushed() (Pushed, bool) {
	set, isSet := labelset.Parse(e.Stream)
	if !isSet {
		return Pushed{}, false
	}
	p := Pushed{Tenant: set.Tenant, Labels: make(map[string]string, len(set.Labels))}
	for _, l := range set.Labels {
		p.Labels[l.Name] = l.Value
	}
	if !json.Valid(e.Data) {
		p.Line = string(e.Data)
		return p, true
	}
	line, metadata := labelset.SplitData(e.Data)
	p.Line = string(jsonwalk.Text(line, new([]byte)))
	var fields map[string]json.RawMessage
	if json.Unmarshal(metadata, &fields) == nil {
		p.Metadata = make(map[string]string, len(fields))
	}
	for name, value := range fields {
		p.Metadata[name] = string(jsonwalk.Text(value, new([]byte)))
	}
	return p, true
}

// withTenant adds a tenant, if there is one, to the headers of a request.
func withTenant(header map[string]string, tenant string) map[string]string {
	if tenant == "" {
		return header
	}
	if header == nil {
		header = map[string]string{}
	}
	header[labelset.Header] = tenant
	return header
}
