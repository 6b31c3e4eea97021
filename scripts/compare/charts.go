package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io/fs"
	"path/filepath"

	"github.com/dunlindb/dunlin/scripts/compare/internal/report"
)

func charts(flags *flag.FlagSet) func(context.Context) error {
	dir := flags.String("dir", "docs/benchmarks", "directory with the JSON files, which gets the tables and charts")
	return func(context.Context) error { return render(*dir) }
}

func render(dir string) error {
	found := false
	for file, results := range map[string]interface{ Render(string) error }{
		report.ComparedFile: new(report.Compared),
		report.ScaleFile:    new(report.Scale),
	} {
		err := report.Read(filepath.Join(dir, file), results)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err == nil {
			err = results.Render(dir)
		}
		if err != nil {
			return err
		}
		found = true
	}
	if !found {
		return fmt.Errorf("%s has neither %s nor %s: copy them there from bin/compare and bin/scale", dir, report.ComparedFile, report.ScaleFile)
	}
	return nil
}
