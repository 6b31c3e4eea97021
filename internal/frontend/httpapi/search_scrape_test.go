package httpapi

import (
	"context"
	"net/url"
	"strings"
	"testing"
	"time"

	engine "github.com/dunlindb/dunlin/internal/query"
	"github.com/dunlindb/dunlin/internal/quorum"
)

func scrapeOf(query string) string {
	return scrapeRoute + "?name=errors&query=" + url.QueryEscape(query)
}

const cartLines = `sum by (app) (count_over_time({app=~".+"}[5m]))`

func TestScrapeKeepsTenantsAndRights(t *testing.T) {
	inBubble(t, func(t *testing.T, f *front, _ *pipeListener) {
		f.storePushed("bank", "vault", "secret", time.Time{})
		f.storePushed("shop", "cart", "own", time.Time{})
		time.Sleep(5 * time.Second)
		got := f.do(scrapeOf(cartLines), "", asShop)
		if !strings.HasSuffix(got.body, "# TYPE errors gauge\nerrors{app=\"cart\"} 1\n") || got.Header.Get("Content-Type") != typeScrape {
			t.Errorf("got %v, %s", got.Header, got.body)
		}
		if got := f.do(scrapeOf(`sum by (stream) (count_over_time({stream=~".+"}[5m]))`), "", asShop); strings.Contains(got.body, "vault") {
			t.Errorf("the tenant shop sees %s", got.body)
		}
		f.wantText(f.do(scrapeOf(`sum(count_over_time({app="idle"}[5m])) or vector(0)`), "", asShop), 200, "\nerrors 0\n")

		// Another query of this user would get an empty result.
		stranger := f.users.Add("stranger", "read orders/*")
		f.wantText(f.do(scrapeOf(cartLines), "", asShop, stranger), 403, "loki/shop/")
	})
}

func TestScrapeOfDistinctValues(t *testing.T) {
	inBubble(t, func(t *testing.T, f *front, _ *pipeListener) {
		f.storePushed("shop", "cart", "own", time.Time{})
		time.Sleep(5 * time.Second)
		apps := scrapeOf(`approx_count_distinct(app, {app=~".+"}[5m]) by ()`)
		f.wantText(f.do(apps, "", asShop), 200, "\nerrors 1\n")
	})
}

func TestScrapeRefusesMistakes(t *testing.T) {
	f := start(t, newFakeStore(t), nil)
	query := "&query=" + url.QueryEscape(cartLines)
	for parameters, want := range map[string]string{
		query:                                 "name is missing",
		"name=checkout-errors" + query:        "ASCII letters",
		"name=a%0Ab" + query:                  "ASCII letters",
		"name=up" + query:                     "its own series",
		"name=a&name=b" + query:               "more than once",
		"name=dunlin_scrape_warnings" + query: "choose another",
		"name=a&tenant=" + query:              "tenant is empty",
		"name=a&tenant=a&tenant=b" + query:    "more than once",
		"name=a&tenant=shop%0A" + query:       "control character",
		"name=a&tenant=a|b" + query:           "tenant has a",
		"name=a&time=1" + query:               "unknown name",
		"name=a&r=most" + query:               "most",
		"name=a":                              "query is missing",
		`name=a&query={app="cart"}`:           "count its events",
		"name=a&query=count_over_time(x)":     "has an error at",
	} {
		f.wantText(f.do(scrapeRoute+"?"+parameters, ""), 400, want)
	}
}

func TestScrapeNamesItsTenant(t *testing.T) {
	inBubble(t, func(t *testing.T, f *front, _ *pipeListener) {
		f.storePushed("bank", "vault", "secret", time.Time{})
		f.storePushed("shop", "cart", "own", time.Time{})
		time.Sleep(5 * time.Second)
		f.wantText(f.do(scrapeOf(cartLines)+"&tenant=shop", ""), 200, "gauge\nerrors{app=\"cart\"} 1\n")
		f.wantText(f.do(scrapeOf(cartLines)+"&tenant=shop", "", asShop), 200, "gauge\nerrors{app=\"cart\"} 1\n")
		f.wantText(f.do(scrapeOf(cartLines)+"&tenant=bank", "", asShop), 400, "give only one")
		f.wantText(f.do(scrapeOf(`sum(count_over_time({stream=~"loki/.+"}[5m]))`)+"&tenant=shop", ""), 200, "\nerrors 1\n")

		shop := f.users.Add("shop", "read loki/shop/*")
		f.wantText(f.do(scrapeOf(cartLines)+"&tenant=bank", "", shop), 403, "loki/bank/")
	})
}

// An evident mistake fails whether or not the query matches, so that a job does not fail only on quiet days.
func TestScrapeOfAnEvidentMistakeFails(t *testing.T) {
	inBubble(t, func(t *testing.T, f *front, _ *pipeListener) {
		f.storePushed("shop", "cart", "own", time.Time{})
		time.Sleep(5 * time.Second)
		for query, want := range map[string]string{
			`sum(count_over_time({stream="loki/*"}[5m])) or vector(0)`: "To select a prefix",
			`absent_over_time({app="ca*"}[5m])`:                        "To select a prefix",
			`sum(count_over_time({app="cart", pod!="test*"}[5m]))`:     "To exclude a prefix",
		} {
			f.wantText(f.do(scrapeOf(query), "", asShop), 400, want)
		}
	})
}

func TestScrapeJudgesEachSelector(t *testing.T) {
	inBubble(t, func(t *testing.T, f *front, _ *pipeListener) {
		f.storePushed("shop", "cart", "own", time.Time{})
		time.Sleep(5 * time.Second)
		const cart = `sum(count_over_time({app="cart"}[5m]))`
		for _, c := range []struct{ query, warning, last string }{
			{`sum(count_over_time({ap="cart"}[5m])) or vector(0)`, "has the label ap", "errors 0"},
			{`sum(absent_over_time({ap="cart"}[5m]))`, "has the label ap", "errors 1"},
			{`sum(count_over_time({app="crat"}[5m])) or vector(0)`, `{app="crat"} matches no event`, "errors 0"},
			{`sum(count_over_time({app="crat"} |= "error" [5m])) or vector(0)`, `{app="crat"} matches no event`, "errors 0"},
			{cart + ` or sum(count_over_time({stream="absent"}[5m]))`, `{stream="absent"} matches no event`, "errors 1"},
			{`sum(count_over_time({app="cart"} |= "error" [5m])) or vector(0)`, "", "errors 0"},
			{`absent_over_time({app="cart"}[5m])`, "", "gauge"},
			{cart + ` > 10`, "", "gauge"},
		} {
			got := f.do(scrapeOf(c.query), "", asShop, headerScrapeTimeout+": 1")
			f.wantText(got, 200, c.warning)
			if counted := strings.Contains(got.body, "\ndunlin_scrape_warnings 1\n"); counted != (c.warning != "") || !strings.HasSuffix(got.body, c.last+"\n") {
				t.Errorf("%s: %s", c.query, got.body)
			}
		}
	})
}

func TestIncompleteScrapeFails(t *testing.T) {
	inBubble(t, func(t *testing.T, f *front, _ *pipeListener) {
		f.api.queries.engine = taking(20 * time.Second)
		began := time.Now()
		f.want(f.do(scrapeOf(cartLines), "", headerScrapeTimeout+": 10"), 504)
		if took := time.Since(began); took >= 10*time.Second {
			t.Errorf("the error came after %s", took)
		}
		f.api.queries.engine = scriptedEngine(func(context.Context, engine.Options) error { return &quorum.UnavailableError{} })
		f.want(f.do(scrapeOf(cartLines), ""), 503)
	})
}
