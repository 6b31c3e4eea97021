package events

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/cli"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/eventfile"
)

// appendIf appends all events of a source in one conditional write.
func (f *loadFlags) appendIf(cmd *cobra.Command, c *client.Client, o eventfile.Options, source *eventfile.Source, condition client.Condition) error {
	events, err := readAllEvents(source)
	if _, whole := errors.AsType[*eventfile.UnreadableError](err); whole {
		return err
	}
	if err == nil {
		err = checkLastLine(source.Counts(), o)
	}
	if err != nil {
		return fmt.Errorf("nothing was stored: %w", err)
	}
	appended, err := c.AppendIf(cmd.Context(), o.Stream, events, condition)
	if err != nil {
		return err
	}
	if f.output.JSON() {
		return cli.PrintJSON(cmd.OutOrStdout(), struct {
			Stored   int    `json:"stored"`
			Repaired int    `json:"repaired,omitempty"`
			Version  string `json:"version"`
		}{len(events), source.Counts().Repaired, appended.ID})
	}
	warnOfRepairs(cmd.ErrOrStderr(), source.Counts())
	_, err = fmt.Fprintf(cmd.OutOrStdout(), "%d stored, version %s\n", len(events), appended.ID)
	return err
}

func readAllEvents(source *eventfile.Source) (events []client.Event, _ error) {
	const inputMax = 32 << 20 // nodes take less, and say how much
	for size := 0; size <= inputMax; {
		line, err := source.Next()
		if err == io.EOF {
			return events, nil
		}
		if err != nil {
			return nil, err
		}
		var ev client.Event
		if err := json.Unmarshal(line, &ev); err != nil {
			return nil, fmt.Errorf("line %d: %w", source.Line(), err)
		}
		events = append(events, ev)
		size += len(line)
	}
	return nil, errors.New("the input is too large for one conditional append: split it")
}
