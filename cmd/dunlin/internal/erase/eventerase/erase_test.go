package eventerase

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/dunlindb/dunlin/client"
)

// script is a cluster whose searches find given events. An event is a letter, and ! is one with an error.
type script struct {
	searches []string
	misses   int // checks that report a missed event
	calls    []string
	warnings []client.ErasureWarning

	unsearched bool // the erasure's record says so
}

func (s *script) recorded(context.Context, client.ErasureFilter) (*client.Erasure, error) {
	return &client.Erasure{Unsearched: s.unsearched}, nil
}

func (s *script) PlanEventErasure(_ context.Context, _ client.EventSelection, limit int) (plan client.EventErasure, err error) {
	for _, letter := range s.searches[0] {
		m := client.StoredMatch{Stream: "hunter2/" + string(letter), ID: "5bb8c44c-e712-11f1-8080-80809253c8f0", Line: "hunter2\x1b[2J"}
		if letter == '!' {
			m.Error = "JSONParserErr"
		}
		plan.Matches = append(plan.Matches, m)
	}
	s.searches = s.searches[1:]
	plan.Warnings = s.warnings
	if len(plan.Matches) > limit {
		return client.EventErasure{}, client.ErrTooManyMatches
	}
	return plan, nil
}

func (s *script) EraseEvents(_ context.Context, plan client.EventErasure) (int64, error) {
	s.calls = append(s.calls, fmt.Sprint("delete", len(plan.Matches)))
	return 1, nil
}

func (s *script) EventsErased(context.Context, client.EventErasure, int64) ([]client.Waiting, error) {
	s.calls = append(s.calls, "check")
	s.misses--
	if s.misses >= 0 {
		return []client.Waiting{{Missed: "id"}}, nil
	}
	return nil, nil
}

func askOnce(_ context.Context, ask func() ([]client.Waiting, error)) error {
	_, err := ask()
	return err
}

func TestRun(t *testing.T) {
	wait := Options{Wait: true}
	for name, c := range map[string]struct {
		Options
		searches    string
		misses      int
		answer      error
		unsearched  bool
		calls, says string
	}{
		"a dry run":       {Options: Options{DryRun: true, Wait: true}, searches: "ab", says: "Found 2 events in 2 streams"},
		"with the text":   {Options: Options{DryRun: true, ShowText: true}, searches: "a", says: "hunter2/a  hunter2"},
		"a wrong tenant":  {Options: Options{DryRun: true, EventSelection: client.EventSelection{Tenant: "shp"}}, says: "stream list loki/shp/"},
		"refused":         {searches: "a", answer: errors.New("not confirmed"), says: "not confirmed"},
		"too wide":        {searches: "abcd", says: "nothing was deleted: the query matches more than 3 events"},
		"a failed stage":  {searches: "a!", says: "nothing was deleted: the query also matches"},
		"no wait":         {searches: "abc", calls: "delete3", says: "the cluster now removes them by itself"},
		"an unseen place": {searches: "a,b,", unsearched: true, misses: 1, calls: "delete1 check delete1 check", says: "Erased 2 events"},
		"a wait":          {Options: wait, searches: "ab,", calls: "delete2 check", says: "Erased 2 events"},
		"a repeated run":  {Options: wait, searches: ",", calls: "delete0 check", says: "No hidden copies remain"},
		"a hint":          {Options: wait, searches: "a,b,", misses: 1, calls: "delete1 check delete1 check", says: "Erased 2 events"},
		"too many hints":  {Options: wait, searches: "ab,cd", misses: 1, calls: "delete2 check", says: "incomplete"},
		"a retry":         {Options: wait, searches: "ab,a,", calls: "delete2 check delete1 check", says: "Erased 2 events"},
		"endless":         {Options: wait, searches: "a,a,a,a", calls: "delete1 check delete1 check delete1 check", says: "incomplete"},
		"a new event":     {Options: wait, searches: "a,b", calls: "delete1 check", says: "WARNING: the query also matches 1 event"},
	} {
		var out strings.Builder
		cluster := &script{searches: strings.Split(c.searches, ","), misses: c.misses, unsearched: c.unsearched}
		c.Query, c.MaxMatches = `{token="hunter2"}`, 3
		confirm := func(preview, _ string) error {
			out.WriteString(preview)
			return c.answer
		}
		e := Erasure{Options: c.Options, Cluster: cluster, Messages: &out, Confirm: confirm, Await: askOnce, Recorded: cluster.recorded}
		result, err := e.Run(t.Context())
		if err == nil {
			err = errors.Join(result.Print(&out), json.NewEncoder(&out).Encode(result))
		}
		printed := fmt.Sprint(&out, err)
		if calls := strings.Join(cluster.calls, " "); calls != c.calls || !strings.Contains(printed, c.says) {
			t.Errorf("%s: the calls are %q, want %q and %q:\n%s", name, calls, c.calls, c.says, printed)
		}
		if strings.Contains(printed, "hunter2") != c.ShowText || strings.Contains(printed, "\x1b") {
			t.Errorf("%s: the output is %q", name, printed)
		}
	}
}

// TestEvidentMistakeFails has nothing match. The queries without a cause may be those of repeated erasures.
func TestEvidentMistakeFails(t *testing.T) {
	for query, cause := range map[string]string{
		`{stream="s"} | hunter2="42"`:     "| json",
		`{stream="hunter2/*"}`:            "a mistake",
		`{stream="hunter2"} |= "$SECRET"`: "variable",
		`{stream="s"} |~ "pa$hunter2"`:    "end of the line",
		`{stream="s"} |= "hunter2"`:       "",
		`{stream="s"} |= "$hunter2"`:      "",
		`{stream="s"} |= "hunter2*"`:      "",
		`{user="hunter2"}`:                "",
	} {
		cluster := &script{searches: []string{""}}
		e := Erasure{Cluster: cluster, Messages: new(strings.Builder), Confirm: func(_, _ string) error { return nil }, Recorded: cluster.recorded}
		e.Query, e.MaxMatches = query, 3
		_, err := e.Run(t.Context())
		said, fails := fmt.Sprint(err), cause != ""
		if (err != nil) != fails || (len(cluster.calls) == 0) != fails || !strings.Contains(said, cause) || strings.Contains(said, "hunter2") {
			t.Errorf("%s: the calls are %q, and the error is %v", query, cluster.calls, err)
		}
	}
}

func TestLastLineOfAMistake(t *testing.T) {
	for _, o := range []Options{{}, {Wait: true}, {DryRun: true}, {ShowText: true}} {
		o.Query, o.MaxMatches = `{stream="s"} |= "hunter2|42"`, 3
		var out strings.Builder
		cluster := &script{searches: []string{"", ""}, warnings: []client.ErasureWarning{{Text: "For hunter2|42, use |~.", Redacted: "For a pattern, use |~."}}}
		e := Erasure{Options: o, Cluster: cluster, Messages: &out, Confirm: func(_, _ string) error { return nil }, Await: askOnce, Recorded: cluster.recorded}
		result, err := e.Run(t.Context())
		if err != nil || result.Print(&out) != nil {
			t.Fatal(err)
		}
		lines := strings.Split(strings.TrimSpace(out.String()), "\n")
		if last := lines[len(lines)-1]; !strings.HasPrefix(last, "WARNING: nothing matched") || !strings.Contains(last, "use |~") {
			t.Errorf("%+v: the last line is %q", o, last)
		}
		if strings.Contains(out.String(), "No hidden copies") || strings.Contains(out.String(), "hunter2") != o.ShowText {
			t.Errorf("%+v: the output is %s", o, &out)
		}
		if slices.Contains(cluster.calls, "check") != o.Wait {
			t.Errorf("%+v: the calls are %q", o, cluster.calls)
		}
	}
}

func TestReadQueryTakesAllLines(t *testing.T) {
	const pasted = "{a=\"b\"}\n|= \"hunter2\"\n"
	for _, terminal := range []bool{false, true} {
		if got, err := ReadQuery(t.Context(), strings.NewReader(pasted), terminal, new(strings.Builder)); got != pasted || err != nil {
			t.Errorf("terminal %t: %q, %v", terminal, got, err)
		}
	}
}

func TestCheckQuery(t *testing.T) {
	for query, says := range map[string]string{
		`{a="b"} |= "hunter2"` + "\n":            "<nil>",
		`{a="b"} | json | __error__=""`:          "<nil>",
		" \n":                                    "is empty",
		"hunter2":                                "invalid at line 1",
		`{a="b"} |~ "(hunter2"`:                  "invalid at line 1",
		"{a=\"b\"} |= \"hunter2\xe4\"":           "UTF-8",
		`rate({a="b"} |= "hunter2" [1m])`:        "metric",
		`{a="b"} |= ""`:                          "every line",
		"{a=\"b\"} |~``":                         "every line",
		`{a="b"} |~ "hunter2|"`:                  "every line",
		`{a="b"} |~ "(?i)"`:                      "every line",
		`{hunter2!="hunter2"}`:                   "ignores this matcher",
		`{a="b"} | json | hunter2=""`:            "at line 1, column 18: the value is empty",
		`{a="b"} |~ "^$"`:                        "<nil>",
		`{a="b"} |= "hunter2" or ""`:             "every line",
		`{a="b"}` + strings.Repeat(" ", 100<<10): "longer",
	} {
		o := Options{EventSelection: client.EventSelection{Query: query}}
		if got := fmt.Sprint(o.CheckQuery()); !strings.Contains(got, says) || strings.Contains(got, "hunter2") {
			t.Errorf("%.50q: %s, want %q", query, got, says)
		}
	}
}

// refusingMetadata is a cluster whose search of metadata fails.
type refusingMetadata struct {
	*script
	err error
}

func (c refusingMetadata) PlanEventErasure(ctx context.Context, s client.EventSelection, limit int) (client.EventErasure, error) {
	if s.Metadata {
		return client.EventErasure{}, c.err
	}
	return c.script.PlanEventErasure(ctx, s, limit)
}

func TestFailedSearchOfMetadataIsNoSuccess(t *testing.T) {
	for _, c := range []struct {
		err         error
		calls, says string
	}{
		{client.ErrTooManyMatches, "delete1", "the text remains"},
		{&client.Problem{Status: 400, Reason: client.ReasonWideErasure}, "delete1", "the text remains"},
		{&client.Problem{Status: 400}, "delete1", "the text may remain"},
		{&client.Problem{Status: 501}, "delete1", "the text may remain"},
		{&client.Problem{Status: 503}, "", "nothing was deleted"},
	} {
		cluster := refusingMetadata{&script{searches: []string{"a"}}, c.err}
		e := Erasure{Cluster: cluster, Messages: new(strings.Builder), Confirm: func(_, _ string) error { return nil }, Recorded: cluster.recorded}
		e.Query, e.MaxMatches = `{app="a"} |= "hunter2"`, 3
		result, err := e.Run(t.Context())
		if err == nil {
			err = result.Incomplete()
		}
		if calls := strings.Join(cluster.calls, " "); calls != c.calls || !strings.Contains(fmt.Sprint(err), c.says) {
			t.Errorf("after %v: the calls are %q, and the error is %v", c.err, calls, err)
		}
	}
}
