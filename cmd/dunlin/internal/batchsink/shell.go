package batchsink

import (
	"context"
	"errors"
	"os/exec"
	"slices"
	"strings"
	"time"
)

const probeTimeout = 10 * time.Second

// strictShells end a script at its first failure, also in the middle of a pipeline. bash comes first,
// because the echo of many systems' sh interprets the backslashes in an event. With --posix, bash reads
// no startup file. +O turns xpg_echo off, which a build may have turned on.
var strictShells = [][]string{
	{"bash", "--posix", "+O", "xpg_echo", "-e", "-o", "pipefail", "-c"},
	{"sh", "-e", "-o", "pipefail", "-c"},
}

var errNoPipefail = errors.New(`it has a "|", and this machine has no shell with pipefail, so a batch would be committed ` +
	`although a program has failed on it: install bash, or use "-- PROGRAM ARGS"`)

// shellArgs returns the command line that runs a script. It refuses a script whose failure could stay hidden.
func shellArgs(script string) ([]string, error) {
	for _, shell := range strictShells {
		if works(shell) {
			return slices.Concat(shell, []string{script}), nil
		}
	}
	// Only a parser could tell a quoted bar from a pipeline.
	if strings.Contains(strings.ReplaceAll(script, "||", ""), "|") {
		return nil, errNoPipefail
	}
	return plainShellArgs(script), nil
}

func works(shell []string) bool {
	ctx, cancel := context.WithTimeout(context.Background(), probeTimeout)
	defer cancel()
	return exec.CommandContext(ctx, shell[0], slices.Concat(shell[1:], []string{":"})...).Run() == nil
}
