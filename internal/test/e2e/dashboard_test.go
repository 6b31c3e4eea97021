//go:build linux

package e2e

import (
	"cmp"
	"encoding/json"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"
)

const dashboardPath = "../../../deploy/grafana/dunlin.json"

// dashboard evaluates the queries of the Grafana dashboard, in place of Grafana.
type dashboard struct {
	p          *prometheusServer
	Templating struct {
		List []struct{ Type, Name, Query, AllValue string }
	}
	Panels []struct {
		Title, Type string
		Targets     []struct{ Expr, LegendFormat string }
	}
}

func readDashboard(t *testing.T, p *prometheusServer) *dashboard {
	d := &dashboard{p: p}
	if err := json.Unmarshal([]byte(contents(dashboardPath)), d); err != nil || len(d.Panels) == 0 {
		t.Fatalf("%s has %d panels: %v", dashboardPath, len(d.Panels), err)
	}
	return d
}

var (
	labelValuesQuery = regexp.MustCompile(`^label_values\((.*), (\w+)\)$`)
	legendLabel      = regexp.MustCompile(`\{\{(\w+)\}\}`)
)

// choose runs the variables' queries, and picks the given cluster and all of its nodes.
func (d *dashboard) choose(clusterID string) *strings.Replacer {
	t := d.p.t
	chosen := []string{"$__rate_interval", "1m"}
	picks := map[string]string{"cluster_name": "dunlin", "cluster_id": clusterID, "instance": "dunlin-0"}
	for _, v := range d.Templating.List {
		if v.Type != "query" {
			continue
		}
		parts := labelValuesQuery.FindStringSubmatch(strings.NewReplacer(chosen...).Replace(v.Query))
		if parts == nil {
			t.Fatalf("cannot evaluate the variable %s: %s", v.Name, v.Query)
		}
		var offered []string
		d.p.api("label/"+parts[2]+"/values", url.Values{"match[]": {parts[1]}}, &offered)
		if !slices.Contains(offered, picks[v.Name]) {
			t.Fatalf("the variable %s offers %q, and not %q", v.Name, offered, picks[v.Name])
		}
		chosen = append(chosen, "$"+v.Name, cmp.Or(v.AllValue, picks[v.Name]))
	}
	return strings.NewReplacer(chosen...)
}

// problems lists the queries that return nothing, no number, or series without their legend's labels.
func (d *dashboard) problems(clusterID string) (all []string, queries int) {
	variables := d.choose(clusterID)
	for _, panel := range d.Panels {
		if panel.Type != "row" && len(panel.Targets) == 0 {
			all = append(all, panel.Title+": no query")
		}
		for _, target := range panel.Targets {
			queries++
			samples := d.p.query(variables.Replace(target.Expr))
			if len(samples) == 0 {
				all = append(all, panel.Title+": empty result of "+target.Expr)
			}
			for _, s := range samples {
				if s.Value[1] == "NaN" {
					all = append(all, panel.Title+": NaN")
				}
				for _, label := range legendLabel.FindAllStringSubmatch(target.LegendFormat, -1) {
					if s.Metric[label[1]] == "" {
						all = append(all, panel.Title+": no label "+label[1])
					}
				}
			}
		}
	}
	return all, queries
}

// awaitData applies load until every query has a result.
func (d *dashboard) awaitData(clusterID string, load func()) {
	t := d.p.t
	deadline := time.Now().Add(time.Minute)
	for poll := time.Tick(time.Second); ; <-poll {
		load()
		problems, queries := d.problems(clusterID)
		if len(problems) == 0 {
			t.Logf("all %d queries of the dashboard return data", queries)
			return
		}
		if time.Now().After(deadline) {
			t.Fatalf("the dashboard lacks data:\n%s", strings.Join(problems, "\n"))
		}
	}
}

// figure returns what a panel with a single number shows.
func (d *dashboard) figure(clusterID, title string) string {
	for _, panel := range d.Panels {
		if panel.Title == title {
			return d.p.values(d.choose(clusterID).Replace(panel.Targets[0].Expr))
		}
	}
	return "no panel " + title
}
