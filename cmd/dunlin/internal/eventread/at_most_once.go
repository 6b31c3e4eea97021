package eventread

import (
	"fmt"
	"io/fs"
	"os"

	"github.com/spf13/cobra"

	"github.com/dunlindb/dunlin/cmd/dunlin/internal/cli"
)

// AtMostOnceFlag is --at-most-once, of the commands that save a position because they have printed events.
type AtMostOnceFlag bool

// Add registers the flag on a command.
func (f *AtMostOnceFlag) Add(cmd *cobra.Command) {
	cmd.Flags().BoolVar((*bool)(f), "at-most-once", false, "allow a pipe or socket as the output, whose reader loses events if it fails")
}

// CheckOutput refuses an output that accepts events before anybody has handled or stored them.
// safeForms are command lines that lose nothing.
func (f *AtMostOnceFlag) CheckOutput(cmd *cobra.Command, safeForms ...string) error {
	file, isFile := cmd.OutOrStdout().(*os.File)
	if bool(*f) || !isFile {
		return nil
	}
	info, err := file.Stat()
	if err != nil {
		return err
	}
	if info.Mode()&(fs.ModeNamedPipe|fs.ModeSocket) == 0 {
		return nil
	}
	advice := ""
	for _, form := range safeForms {
		advice += "\n  " + form
	}
	return cli.Usage(fmt.Errorf("standard output is a pipe or a socket, so the position would be saved for events that its reader "+
		"may never handle. Add --at-most-once to accept such losses, or use a form that loses nothing:%s", advice))
}
