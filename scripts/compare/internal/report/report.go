// Package report holds the results of the benchmarks, and turns them into tables and charts.
// Everything that it shows comes from the JSON files, so a report can be made again without a run.
package report

import (
	"encoding/json"
	"fmt"
	"math"
	"os"
	"runtime"
	"slices"
	"strings"
	"time"
)

// The files that the benchmarks save.
const (
	ComparedFile = "results.json"
	SingleFile   = "single.json" // has the form of ComparedFile, to which it is added
	ScaleFile    = "scale.json"
	QueriesFile  = "queries.json"
)

// Save replaces a file with the JSON of results, atomically.
func Save(file string, results any) error {
	text, err := json.MarshalIndent(results, "", " ")
	if err != nil {
		return err
	}
	if err := os.WriteFile(file+".tmp", append(text, '\n'), 0o644); err != nil {
		return err
	}
	return os.Rename(file+".tmp", file)
}

// Read reads a file that Save has written.
func Read(file string, results any) error {
	text, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	if err := json.Unmarshal(text, results); err != nil {
		return fmt.Errorf("%s: %w", file, err)
	}
	return nil
}

// Machine describes this machine, and the date.
func Machine() string {
	info, _ := os.ReadFile("/proc/cpuinfo") // without it, the model is empty
	_, model, _ := strings.Cut(string(info), "model name\t: ")
	model, _, _ = strings.Cut(model, "\n")
	return fmt.Sprintf("%d cores, %s, %s, %s", runtime.NumCPU(), model, runtime.GOOS, time.Now().Format(time.DateOnly))
}

// Median returns NaN if there are no values.
func Median(values []float64) float64 {
	if len(values) == 0 {
		return math.NaN()
	}
	s := slices.Sorted(slices.Values(values))
	return (s[(len(s)-1)/2] + s[len(s)/2]) / 2
}

// short formats a number with about three digits.
func short(v float64) string {
	switch {
	case math.IsNaN(v) || math.IsInf(v, 0):
		return "–"
	case v >= 1000:
		digits := fmt.Sprintf("%.0f", v)
		for i := len(digits) - 3; i > 0; i -= 3 {
			digits = digits[:i] + "," + digits[i:]
		}
		return digits
	case v >= 100 || v == 0:
		return fmt.Sprintf("%.0f", v)
	case v >= 10:
		return fmt.Sprintf("%.1f", v)
	}
	return fmt.Sprintf("%.2f", v)
}
