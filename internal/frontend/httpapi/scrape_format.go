package httpapi

import (
	"bufio"
	"crypto/sha256"
	"fmt"
	"maps"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/dunlindb/dunlin/internal/format/labelset"
	"github.com/dunlindb/dunlin/internal/logql"
	"github.com/dunlindb/dunlin/internal/query/loki"
)

// This file reads the parameters of GET /v1/query/metrics, and writes a metric query's result in
// Prometheus' text format. It is pure: search_scrape.go runs the query.

const (
	// typeScrape is that of the response.
	typeScrape = "text/plain; version=0.0.4; charset=utf-8"
	// headerScrapeTimeout has the seconds after which Prometheus gives up.
	headerScrapeTimeout = "X-Prometheus-Scrape-Timeout-Seconds"

	// warningsGauge counts a response's warnings, so that a rule can alert on them. Prometheus ignores comments.
	warningsGauge = "dunlin_scrape_warnings"

	gaugeNameBytesMax  = 200
	labelValueBytesMax = 1 << 10
	scrapeTimeoutMax   = time.Hour
	// scrapeTimeoutMargin lets a query's own error reach Prometheus.
	scrapeTimeoutMargin = 500 * time.Millisecond
)

var (
	scrapeParameters = []string{"name", "query", "r", "tenant", "timeout"}
	gaugeNamePattern = regexp.MustCompile(`^[a-zA-Z_:][a-zA-Z0-9_:]*$`)
	// notInLabel matches what a label's name cannot have, and the start of a name that Prometheus reserves.
	notInLabel = regexp.MustCompile(`[^a-zA-Z0-9_]|^[0-9]|^__`)
	// likeEscaped matches the start of a name that gaugeLabelName could have made of another.
	likeEscaped = regexp.MustCompile(`^x(78_)*5f5f_`)
)

// scrapeGaugeName checks a request's parameters, and returns the gauge's name. The error is a *loki.ParameterError.
//
// Unlike Loki's routes, this one refuses other parameters. A "time" would be taken for the present, and
// a query with an unescaped & would lose its end.
func scrapeGaugeName(form url.Values) (string, error) {
	for _, key := range slices.Sorted(maps.Keys(form)) {
		if !slices.Contains(scrapeParameters, key) {
			reason := fmt.Sprintf("has the unknown name %.60q: give name and query, and perhaps tenant, r and timeout", key)
			return "", &loki.ParameterError{Name: "parameter", Reason: reason}
		}
	}
	name := form.Get("name")
	var reason string
	switch {
	case len(form["name"]) > 1:
		reason = "is given more than once: use a scrape job for each query"
	case name == "":
		reason = "is missing: name the gauge, such as checkout_errors"
	case len(name) > gaugeNameBytesMax || !gaugeNamePattern.MatchString(name):
		reason = fmt.Sprintf("is %.100q: use up to %d ASCII letters, digits and underscores, and no digit first", name, gaugeNameBytesMax)
	case name == "up" || strings.HasPrefix(name, "scrape_"):
		reason = fmt.Sprintf("is %q, but Prometheus keeps up and scrape_… for its own series: choose another", name)
	case name == warningsGauge:
		reason = fmt.Sprintf("is %q, which counts the query's warnings: choose another", name)
	default:
		return name, nil
	}
	return "", &loki.ParameterError{Name: "name", Reason: reason}
}

// scrapeTenant returns the tenant of a request whose header names inHeader, or "" for none. The error is
// a *loki.ParameterError.
//
// The parameter never overrides the header, with which a gateway may confine its clients.
func scrapeTenant(form url.Values, inHeader string) (string, error) {
	if !form.Has("tenant") {
		return inHeader, nil
	}
	tenant := form.Get("tenant")
	var reason string
	switch invalid := labelset.CheckTenant(tenant); {
	case invalid != nil:
		reason = invalid.Error()
	case len(form["tenant"]) > 1:
		reason = "is given more than once: use a scrape job for each tenant"
	case tenant == "":
		reason = "is empty: name a tenant, or leave the parameter out"
	case tenant != strings.TrimSpace(tenant) || strings.ContainsFunc(tenant, unicode.IsControl):
		reason = fmt.Sprintf("is %.100q, but no shipper can send a name with a control character, or with white space at its ends", tenant)
	case inHeader != "" && tenant != inHeader:
		reason = fmt.Sprintf("is %.100q, but the header %s is %.100q: give only one of them", tenant, labelset.Header, inHeader)
	default:
		return tenant, nil
	}
	return "", &loki.ParameterError{Name: "tenant", Reason: reason}
}

// scrapeTimeout returns the time that a query may take. parsed is the request's own timeout, or the default.
func scrapeTimeout(header string, form url.Values, parsed time.Duration) (time.Duration, error) {
	if header == "" {
		return parsed, nil
	}
	seconds, err := strconv.ParseFloat(header, 64)
	if err != nil || !(seconds > 0) { // also NaN
		return 0, &loki.ParameterError{Name: headerScrapeTimeout, Reason: fmt.Sprintf("is %.40q: give a positive number of seconds", header)}
	}
	patience := time.Duration(min(seconds, scrapeTimeoutMax.Seconds()) * float64(time.Second))
	limit := patience - min(scrapeTimeoutMargin, patience/10)
	if form.Get("timeout") != "" {
		return min(limit, parsed), nil
	}
	return limit, nil
}

var (
	helpEscaper       = strings.NewReplacer(`\`, `\\`, "\n", `\n`)
	labelValueEscaper = strings.NewReplacer(`\`, `\\`, "\n", `\n`, `"`, `\"`)
)

// writeGauge writes one gauge, with the query as its help. The warnings become comments, and warningsGauge.
// The samples have no timestamp, so that Prometheus marks a series as stale as soon as a scrape lacks it.
func writeGauge(w *bufio.Writer, name, query string, series []logql.Series, warnings []string) {
	for _, warning := range warnings {
		fmt.Fprintf(w, "# Warning: %s\n", gaugeHelpText(warning))
	}
	if len(warnings) > 0 {
		fmt.Fprintf(w, "# HELP %[1]s Warnings on this scrape's query.\n# TYPE %[1]s gauge\n%[1]s %[2]d\n", warningsGauge, len(warnings))
	}
	fmt.Fprintf(w, "# HELP %[1]s %[2]s\n# TYPE %[1]s gauge\n", name, gaugeHelpText(query))
	for _, s := range series {
		var pairs []string
		for _, l := range s.Labels {
			if l.Value != "" {
				pairs = append(pairs, gaugeLabelName(l.Name)+`="`+labelValueEscaper.Replace(gaugeLabelValue(l.Value))+`"`)
			}
		}
		w.WriteString(name)
		if len(pairs) > 0 {
			w.WriteString("{" + strings.Join(pairs, ",") + "}")
		}
		w.WriteString(" " + strconv.FormatFloat(s.Points[0].Value, 'g', -1, 64) + "\n")
	}
}

func gaugeHelpText(text string) string {
	return helpEscaper.Replace(strings.ToValidUTF8(text, "\uFFFD"))
}

// gaugeLabelName spells such parts in hex, so that different names stay different. An event's field
// __name__ would otherwise rename the metric.
func gaugeLabelName(name string) string {
	if likeEscaped.MatchString(name) {
		name = "x78_" + name[1:]
	}
	return notInLabel.ReplaceAllStringFunc(name, func(part string) string { return fmt.Sprintf("x%x_", part) })
}

// gaugeLabelValue repairs a value with which Prometheus would refuse the whole scrape, or store too much. The
// hash keeps different values in different series.
func gaugeLabelValue(value string) string {
	if len(value) <= labelValueBytesMax && utf8.ValidString(value) {
		return value
	}
	sum := sha256.Sum256([]byte(value))
	return fmt.Sprintf("%s…%x", strings.ToValidUTF8(value[:min(len(value), labelValueBytesMax)], "\uFFFD"), sum[:8])
}
