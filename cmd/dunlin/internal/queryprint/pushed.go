package queryprint

import (
	"maps"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/internal/format/jsonwalk"
	"github.com/dunlindb/dunlin/internal/format/labelset"
)

// defaultTenant is that of a push without a tenant.
const defaultTenant = "default"

// Stream is the name of a stream for people. A set of labels shows its labels, after its tenant
// unless that is the default.
func Stream(name string) string {
	p, isPushed := client.Event{Stream: name}.Pushed()
	switch {
	case !isPushed:
		return name
	case p.Tenant == defaultTenant:
		return joinLabels(p.Labels)
	}
	return p.Tenant + " " + joinLabels(p.Labels)
}

// Data is the data of an event for people: a pushed line as it was sent, and else the JSON itself.
func Data(e client.Event, json string) string {
	if _, isPushed := labelset.Parse(e.Stream); !isPushed {
		return json
	}
	line, _ := labelset.SplitData(e.Data)
	return string(jsonwalk.Text(line, new([]byte)))
}

// commonLabels are the labels that all events so far share. A pod has nine labels or more, which
// would push each line off the screen.
type commonLabels struct {
	labels map[string]string // nil before the first event
	shown  bool              // the output has had these labels
	// cells has results of others, by stream. A stream has many lines, and its labels cost more than one.
	cells map[string]string
}

// cellsMax limits the memory of commonLabels.
const cellsMax = 10_000

func labelsOf(stream string) map[string]string {
	p, _ := client.Event{Stream: stream}.Pushed()
	return p.Labels
}

// add takes a stream's labels into account.
func (c *commonLabels) add(stream string) {
	if _, known := c.cells[stream]; known {
		return
	}
	labels := labelsOf(stream)
	if c.labels == nil {
		c.labels, c.cells = labels, nil
		return
	}
	before := len(c.labels)
	maps.DeleteFunc(c.labels, func(name, value string) bool { return labels[name] != value })
	if len(c.labels) < before {
		c.shown, c.cells = false, nil
	}
}

// heading is the line that names the common labels, if they are new.
func (c *commonLabels) heading(isFirst bool) string {
	if c.labels == nil || c.shown {
		return ""
	}
	c.shown = true
	switch {
	case len(c.labels) > 0:
		return "Common labels: " + joinLabels(c.labels)
	case isFirst:
		return ""
	}
	return "Common labels: none"
}

// others returns those of an added stream's labels that are not common.
func (c *commonLabels) others(stream string) string {
	if cell, known := c.cells[stream]; known {
		return cell
	}
	labels := labelsOf(stream)
	maps.DeleteFunc(labels, func(name, _ string) bool { return c.labels[name] != "" })
	cell := "-"
	if len(labels) > 0 {
		cell = joinLabels(labels)
	}
	if c.cells == nil || len(c.cells) == cellsMax {
		c.cells = map[string]string{}
	}
	c.cells[stream] = cell
	return cell
}
