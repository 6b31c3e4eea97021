package eventerase

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/text"
	"github.com/dunlindb/dunlin/internal/format/labelset"
	"github.com/dunlindb/dunlin/internal/input/textfile"
	"github.com/dunlindb/dunlin/internal/logql"
	"github.com/dunlindb/dunlin/internal/logql/causes"
)

// ReadQuery reads all input, also from a terminal. The first line of a pasted query may be its selector,
// which alone matches whole streams.
func ReadQuery(ctx context.Context, in io.Reader, terminal bool, prompt io.Writer) (string, error) {
	if terminal {
		fmt.Fprintln(prompt, "Type the query, then Enter and Ctrl-D (on Windows, Ctrl-Z and Enter):")
	}
	var typed []byte
	done := make(chan error, 1)
	go func() { // a read cannot be interrupted: after Ctrl-C this ends with the process
		if !terminal {
			in = textfile.NewReader(in, nil)
		}
		var err error
		typed, err = io.ReadAll(io.LimitReader(in, logql.MaxText+1))
		done <- err
	}()
	select {
	case <-ctx.Done():
		return "", ctx.Err()
	case err := <-done:
		if err != nil {
			return "", fmt.Errorf("read the query: %w", err)
		}
		return string(typed), nil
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
	query, err := logql.ParseFor(o.Tenant, o.Query)
	syntax, isSyntax := errors.AsType[*logql.Error](err)
	switch {
	case isSyntax && !o.ShowText:
		return fmt.Errorf(`the query is invalid at line %d, column %d. A query looks like {stream="orders"} |= "text". --show-text prints the reason, which quotes the query`,
			syntax.Line, syntax.Column)
	case err != nil:
		return err
	case query.IsMetric():
		return errors.New("the query is a metric query: give only its selector and filters")
	}
	// A node checks this too, but an archive has none.
	err = causes.CheckErasure(query.Programs()[0])
	if mistake, ok := errors.AsType[*logql.Error](err); ok && !o.ShowText {
		return fmt.Errorf("the query may match more than you mean, at line %d, column %d: %s", mistake.Line, mistake.Column, mistake.Message)
	}
	return err
}

// checkEmpty fails if nothing has matched because of a mistake that the query's text proves. Other causes
// are only warnings, since a repeated erasure finds nothing either.
func (o *Options) checkEmpty(matches int, left *InMetadata) error {
	if matches > 0 || (left != nil && left.Lines > 0) {
		return nil
	}
	query, err := logql.ParseFor(o.Tenant, o.Query)
	if err != nil {
		return errors.New("the query is invalid") // CheckQuery has the reason, which may quote it
	}
	mistake := causes.ErasureMistake(query.Programs()[0], o.Tenant)
	if mistake.Text == "" {
		return nil
	}
	why := mistake.Redacted
	if o.ShowText {
		why = mistake.Text
	}
	return fmt.Errorf("the query has a mistake, and matches nothing. %s", text.Plain(why))
}

// warnings returns the plan's warnings in the wording that ShowText allows.
func (o *Options) warnings(plan client.EventErasure) (texts []string) {
	for _, w := range plan.Warnings {
		wording := w.Redacted
		if o.ShowText {
			wording = w.Text
		}
		if !slices.Contains(texts, wording) {
			texts = append(texts, wording)
		}
	}
	return texts
}

// remarks are about what a valid query leaves out.
func (o *Options) remarks(matches int) (remarks []string) {
	query, err := logql.ParseFor(o.Tenant, o.Query)
	if err == nil && query.OnLabels() && o.Tenant == "" {
		remarks = append(remarks, "Only the lines of the tenant default were searched: --tenant selects another.")
	}
	if matches == 0 && o.Tenant != "" && !o.inArchive {
		remarks = append(remarks, fmt.Sprintf(`Check the tenant's name: "dunlin stream list %s" shows whether it has any streams.`, labelset.Prefix(o.Tenant)))
	}
	if _, err := logql.ParseSelector(o.Query); err == nil {
		remarks = append(remarks, `The query has no filter. If the secret is a label or a stream's name, the erasure leaves it in storage keys and file manifests.`)
	}
	return remarks
}
