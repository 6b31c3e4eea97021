package cli

import (
	"errors"
	"testing"

	"github.com/dunlindb/dunlin/client"
)

func TestExitCode(t *testing.T) {
	failed := errors.New("failed")
	for name, c := range map[string]struct {
		err  error
		want int
	}{
		"a failure":                 {failed, 1},
		"a reported failure":        {Reported(failed), 1},
		"a wrong command line":      {Usage(failed), 2},
		"a lost race":               {client.ErrConditionFailed, 3},
		"a command's own code":      {WithExitCode(5, Reported(failed)), 5},
		"an own code for any cause": {WithExitCode(4, client.ErrConditionFailed), 4},
	} {
		if got := ExitCode(Wrap("command", c.err)); got != c.want {
			t.Errorf("%s: the exit code is %d, want %d", name, got, c.want)
		}
	}
}
