package eventerase

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"unicode/utf8"

	"github.com/dunlindb/dunlin/internal/input/textfile"
	"github.com/dunlindb/dunlin/internal/query/labelset"
	"github.com/dunlindb/dunlin/internal/query/logql"
)

// ReadQuery reads all input, also from a terminal. The first line of a pasted query may be its selector,
// which alone matches whole streams.
func ReadQuery(ctx context.Context, in io.Reader, terminal bool, prompt io.Writer) (string, error) {
	if terminal {
		fmt.Fprintln(prompt, "Type the query, then Enter and Ctrl-D (on Windows, Ctrl-Z and Enter):")
	}
	var text []byte
	done := make(chan error, 1)
	go func() { // a read cannot be interrupted: after Ctrl-C this ends with the process
		if !terminal {
			in = textfile.NewReader(in, nil)
		}
		var err error
		text, err = io.ReadAll(io.LimitReader(in, logql.MaxText+1))
		done <- err
	}()
	select {
	case <-ctx.Done():
		return "", ctx.Err()
	case err := <-done:
		if err != nil {
			return "", fmt.Errorf("read the query: %w", err)
		}
		return string(text), nil
	}
}

// CheckQuery returns a *logql.Error only with ShowText, since such an error may quote the query.
func (o *Options) CheckQuery() error {
	switch {
	case strings.TrimSpace(o.Query) == "":
		return errors.New("the query is empty: give it as an argument, or on standard input")
	case len(o.Query) > logql.MaxText:
		return fmt.Errorf("the query is longer than %d bytes", logql.MaxText)
	case !utf8.ValidString(o.Query): // JSON would change the text, and nothing would match
		return errors.New("the query is not valid UTF-8")
	}
	query, err := logql.NewestRules.ParseFor(o.Tenant, o.Query)
	syntax, isSyntax := errors.AsType[*logql.Error](err)
	switch {
	case isSyntax && !o.ShowText:
		return fmt.Errorf(`the query is invalid at line %d, column %d. A query looks like {stream="orders"} |= "text". --show-text prints the reason, which quotes the query`,
			syntax.Line, syntax.Column)
	case err != nil:
		return err
	case query.IsMetric():
		return errors.New("the query is a metric query: give only its selector and filters")
	case query.Programs()[0].HasOpenFilter(): // as after an unset variable in |= "$SECRET"
		return errors.New("a filter of the query matches every line, as an empty text or an empty alternative does: give the text, or remove the filter")
	}
	return nil
}

// remarks are about what a valid query leaves out.
func (o *Options) remarks(matches int) (remarks []string) {
	query, err := logql.NewestRules.ParseFor(o.Tenant, o.Query)
	if err == nil && query.OnLabels() && o.Tenant == "" {
		remarks = append(remarks, "Only the lines of the tenant default were searched: --tenant selects another.")
	}
	if matches == 0 && o.Tenant != "" {
		remarks = append(remarks, fmt.Sprintf(`Check the tenant's name: "dunlin stream list %s" shows whether it has any streams.`, labelset.Prefix(o.Tenant)))
	}
	if _, err := logql.ParseSelector(o.Query); err == nil {
		remarks = append(remarks, `The query has no filter. If the secret is a label or a stream's name, the erasure leaves it in storage keys and file manifests.`)
	}
	return remarks
}
