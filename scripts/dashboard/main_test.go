package main

import (
	"bytes"
	"errors"
	"os"
	"testing"

	"github.com/grafana/grafana-foundation-sdk/go/cog"
	"github.com/grafana/grafana-foundation-sdk/go/cog/plugins"
	"github.com/grafana/grafana-foundation-sdk/go/dashboard"
)

func shipped(t *testing.T) []byte {
	t.Helper()
	text, err := os.ReadFile("../../deploy/grafana/dunlin.json")
	if err != nil {
		t.Fatal(err)
	}
	return text
}

func TestDashboardIsCurrent(t *testing.T) {
	want, err := render()
	if err != nil {
		t.Fatal(err)
	}
	if !bytes.Equal(shipped(t), want) {
		t.Error("the dashboard differs from its source; run: go run -C scripts/dashboard . >deploy/grafana/dunlin.json")
	}
}

// validate checks a dashboard against Grafana's schemas, including those of its panels and queries.
func validate(text []byte) error {
	plugins.RegisterDefaultPlugins()
	//lint:ignore SA1019 See render.
	var d dashboard.Dashboard
	err := d.UnmarshalJSONStrict(text)
	// The SDK returns an empty list of errors, not nil, for a valid dashboard.
	if list, ok := errors.AsType[cog.BuildErrors](err); err != nil && (!ok || len(list) > 0) {
		return err
	}
	return d.Validate()
}

func TestDashboardMatchesGrafanasSchema(t *testing.T) {
	text := shipped(t)
	if err := validate(text); err != nil {
		t.Fatal(err)
	}
	// A field at each depth: the dashboard, a variable, a panel, its options and field settings, a query.
	for _, field := range []string{"refresh", "includeAll", "gridPos", "graphMode", "fillOpacity", "legendFormat"} {
		misspelled := bytes.Replace(text, []byte(`"`+field+`":`), []byte(`"`+field+`x":`), 1)
		if validate(misspelled) == nil {
			t.Errorf("a misspelling of %s is accepted", field)
		}
	}
}
