package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/dunlindb/dunlin/client"
	"github.com/dunlindb/dunlin/cmd/dunlin/internal/eventfile"
)

// exitConditionFailed lets scripts tell a lost race from a failure.
const exitConditionFailed = 3

const conditionHelp = `A condition needs a majority of the replicas. If it does not hold, nothing is written,
and the exit code is 3.`

// serialLevels are the levels of linearizable reads of one value or stream.
var serialLevels = []string{"serial", "local_serial"}

// conditionFlags are --if-match and --if-none-match.
type conditionFlags struct {
	match     string
	noneMatch bool
}

func (f *conditionFlags) addMatch(cmd *cobra.Command, usage string) {
	cmd.Flags().StringVar(&f.match, "if-match", "", usage)
}

func (f *conditionFlags) addNoneMatch(cmd *cobra.Command, usage string) {
	cmd.Flags().BoolVar(&f.noneMatch, "if-none-match", false, usage)

	// The header takes a *, so users give the flag one. It must not be taken for a value or a file.
	checkArgs := cmd.Args
	cmd.Args = func(cmd *cobra.Command, args []string) error {
		if f.noneMatch && len(args) > 0 && args[len(args)-1] == "*" {
			return errors.New("--if-none-match takes no value, so omit the * (a * to store can come from standard input)")
		}
		return checkArgs(cmd, args)
	}
}

// condition returns nil for a plain write.
func (f *conditionFlags) condition(cmd *cobra.Command, level string) (*client.Condition, error) {
	switch match := cmd.Flags().Changed("if-match"); {
	case match && f.match == "": // from a variable that was not set: it must not become a plain write
		return nil, &usageError{errors.New("--if-match is empty: give the expected version")}
	case match && f.noneMatch:
		return nil, &usageError{errors.New("give --if-match or --if-none-match, not both")}
	case !match && !f.noneMatch:
		return nil, nil
	}
	return &client.Condition{Match: f.match, NoneMatch: f.noneMatch, Level: level}, nil
}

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
	if f.output.json() {
		return printJSON(cmd.OutOrStdout(), struct {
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
