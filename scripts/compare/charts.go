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
	dir := flags.String("dir", report.PublishedDir, "directory with the JSON files; the default fills the README and the manual, and another gets all tables and charts")
	added := flags.String("add", "", "results of systems or single, which first replace those of the same systems and loads in the directory")
	return func(context.Context) error {
		if *added != "" {
			if err := add(*added, filepath.Join(*dir, report.ComparedFile)); err != nil {
				return err
			}
		}
		if filepath.Clean(*dir) == report.PublishedDir {
			return report.Publish(".")
		}
		return render(*dir)
	}
}

// add merges the results of one file into another, which it creates if need be.
func add(from, into string) error {
	var added, all report.Compared
	if err := report.Read(from, &added); err != nil {
		return err
	}
	if len(added.Runs) == 0 {
		return fmt.Errorf("%s describes no run: give the %s or the %s of make compare", from, report.ComparedFile, report.SingleFile)
	}
	if err := report.Read(into, &all); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	all.Add(&added)
	return report.Save(into, all)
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
