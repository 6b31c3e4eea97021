// Command dashboard prints deploy/grafana/dunlin.json. It is a module of its own, so that Grafana's
// SDK is no dependency of Dunlin.
//
//	go run -C scripts/dashboard . >deploy/grafana/dunlin.json
package main

import (
	"bytes"
	"encoding/json"
	"log"
	"os"

	"github.com/grafana/grafana-foundation-sdk/go/common"
	"github.com/grafana/grafana-foundation-sdk/go/dashboard"
)

func main() {
	text, err := render()
	if err != nil {
		log.Fatal(err)
	}
	if _, err := os.Stdout.Write(text); err != nil {
		log.Fatal(err)
	}
}

var datasource = common.DataSourceRef{Type: new("prometheus"), Uid: new("${datasource}")}

func render() ([]byte, error) {
	//lint:ignore SA1019 The classic format is the one that older and current Grafana releases both provision.
	b := dashboard.NewDashboardBuilder("Dunlin").
		Uid("dunlin").
		Description("Health, requests, replication, storage and tables of one Dunlin cluster.").
		Tags([]string{"dunlin"}).
		Time("now-3h", "now").
		Refresh("1m").
		Tooltip(dashboard.DashboardCursorSyncCrosshair).
		Link(dashboard.NewDashboardLinkBuilder("Troubleshooting").
			Type(dashboard.DashboardLinkTypeLink).
			Icon("doc").
			Url("https://github.com/dunlindb/dunlin/blob/main/docs/troubleshooting.md").
			TargetBlank(true)).
		WithVariable(dashboard.NewDatasourceVariableBuilder("datasource").Label("Data source").Type("prometheus")).
		WithVariable(labelVariable("cluster_name", "Cluster", `cluster_name!=""`)).
		WithVariable(labelVariable("cluster_id", "Cluster id", `cluster_name="$cluster_name"`).
			Description("Tells apart clusters that have the same name.")).
		WithVariable(labelVariable("instance", "Node", `cluster_id="$cluster_id"`).
			Description("Applies to all rows but Health.").
			Multi(true).
			IncludeAll(true).
			AllValue(".+").
			Current(dashboard.VariableOption{
				Text:  dashboard.StringOrArrayOfString{String: new("All")},
				Value: dashboard.StringOrArrayOfString{String: new("$__all")},
			}))
	for _, r := range rows() {
		b.WithRow(dashboard.NewRowBuilder(r.title))
		for _, p := range r.panels {
			b.WithPanel(p)
		}
	}
	d, err := b.Build()
	if err != nil {
		return nil, err
	}
	for i, p := range d.Panels {
		id := uint32(i + 1)
		if p.Panel != nil {
			p.Panel.Id = &id
		} else {
			p.RowPanel.Id = id
		}
	}
	return marshal(d)
}

// labelVariable offers the values of a label of dunlin_cluster_info.
func labelVariable(label, title, matcher string) *dashboard.QueryVariableBuilder {
	query := "label_values(dunlin_cluster_info{" + matcher + "}, " + label + ")"
	return dashboard.NewQueryVariableBuilder(label).
		Label(title).
		Datasource(datasource).
		Query(dashboard.StringOrMap{String: &query}).
		Definition(query).
		Refresh(dashboard.VariableRefreshOnTimeRangeChanged).
		Sort(dashboard.VariableSortAlphabeticalAsc)
}

// marshal keeps PromQL readable: the SDK's marshalers write > as \u003e.
func marshal(v any) ([]byte, error) {
	text, err := json.MarshalIndent(v, "", "  ")
	if err != nil {
		return nil, err
	}
	return append(bytes.ReplaceAll(text, []byte(`\u003e`), []byte(">")), '\n'), nil
}
