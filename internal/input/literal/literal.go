// Package literal refuses names that were not meant literally: a variable or a ~ that nothing has
// expanded, the quotes or the line end of an environment file, and a location on another machine.
// The file system accepts all of these, so a backup would otherwise go to a local directory named
// "backup@nas:", and be reported as complete.
//
// An error continues the name of the flag or setting, and does not repeat the value.
package literal

import (
	"errors"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"unicode"
	"unicode/utf8"
)

// Editors and web pages leave these in text. Other invisible characters are parts of scripts or emoji.
const byteOrderMark, zeroWidthSpace = '\ufeff', '\u200b'

var (
	// variable matches ${X}, $(X), $X, a command in backticks, and a template's {{X}}.
	variable = regexp.MustCompile(`\$\{[^}]*\}?|\$\([^)]*\)?|\$[A-Za-z_]\w*|\{\{.*?\}\}|` + "`[^`]*`")
	// windowsVariable also matches parts of percent-encoded names, such as caf%C3%A9.
	windowsVariable = regexp.MustCompile(`%[A-Za-z_]\w*%`)
	// wordVariable matches what is a placeholder only as a word of its own: a script's $1, the %h of
	// systemd or the %F of date, and a manual's <name>.
	wordVariable = regexp.MustCompile(`(?:^|[/_.-])(\$\d\b|%[A-Za-z]\b|<[A-Za-z][\w -]*>)`)
	// bucketHost matches the address of an object store without its scheme.
	bucketHost = regexp.MustCompile(`\.(amazonaws|googleapis)\.com$`)
	// timeOfDay matches a name whose first colon is that of a time, as in dump-2026-03-14T06:30.
	timeOfDay = regexp.MustCompile(`^([^:@]*[-_T ])?[0-2]\d:[0-5]\d(\D|$)`)
)

// CheckValue refuses a name, such as a zone or a host, that was not meant literally.
func CheckValue(value string) error {
	if err := checkInvisible(value); err != nil {
		return err
	}
	if err := checkQuotes(value); err != nil {
		return err
	}
	return checkVariables(value)
}

// CheckPath refuses the name of a local file or directory that was not meant literally. With ./
// in front, or /./ if the path is absolute, only invisible characters are refused.
func CheckPath(path string) error {
	if err := checkInvisible(path); err != nil {
		return err
	}
	if isEscaped(path) {
		return nil
	}
	if err := checkVisible(path); err != nil {
		return fmt.Errorf("%w. If you mean exactly this local name, write %s", err, ShellQuote(escape(path)))
	}
	return nil
}

// CheckSource is CheckPath for a file or directory that is only read. If one has exactly this name,
// the name was meant, and may well come from a glob.
func CheckSource(path string) error {
	if exists(path) {
		return nil
	}
	return CheckPath(path)
}

// Escape returns a spelling of a path that CheckPath accepts, for a path that a program has made.
func Escape(path string) string {
	if CheckPath(path) == nil {
		return path
	}
	return escape(path)
}

// ShellQuote writes a word so that a shell passes it on unchanged.
func ShellQuote(word string) string {
	return "'" + strings.ReplaceAll(word, "'", `'\''`) + "'"
}

func isEscaped(path string) bool {
	return strings.HasPrefix(path, "./") || strings.HasPrefix(path, "/./")
}

func escape(path string) string {
	if strings.HasPrefix(path, "/") {
		return "/." + path
	}
	return "./" + path
}

// checkInvisible has no escape: DIR=./data in a file with Windows line ends starts with ./ too.
func checkInvisible(text string) error {
	switch {
	case strings.HasSuffix(text, "\r"):
		return errors.New("ends in a carriage return: save the file that sets it with Unix line ends")
	case strings.ContainsAny(text, "\r\n\t"):
		return errors.New("has a line break or a tab: remove it")
	case strings.TrimSpace(text) != text:
		return errors.New("starts or ends with a space: remove it")
	}
	for _, r := range text {
		if unicode.IsControl(r) || r == byteOrderMark || r == zeroWidthSpace {
			return fmt.Errorf("has the invisible character %U: remove it", r)
		}
	}
	return nil
}

func checkVisible(path string) error {
	for element := range strings.SplitSeq(path, "/") {
		if err := checkQuotes(element); err != nil {
			return err
		}
	}
	if err := checkVariables(path); err != nil {
		return err
	}
	switch {
	case strings.HasPrefix(path, "~"):
		return errors.New("starts with a ~ that the shell did not expand: give the full path")
	case isRemote(path):
		return errors.New("names a location on another machine: mount that, and give its path on this machine")
	}
	return nil
}

// checkQuotes allows a pair of quotes inside a name, and an apostrophe after its first character.
func checkQuotes(text string) error {
	first, _ := utf8.DecodeRuneInString(text)
	unpaired := strings.HasSuffix(text, `"`) && strings.Count(text, `"`)%2 == 1
	if strings.ContainsRune(`"'“”„‘’`, first) || unpaired {
		return errors.New("has quotes that no shell has removed: leave them out")
	}
	return nil
}

func checkVariables(text string) error {
	found := variable.FindString(text)
	if _, err := url.PathUnescape(text); found == "" && err != nil {
		found = windowsVariable.FindString(text)
	}
	if word := wordVariable.FindStringSubmatch(text); found == "" && word != nil {
		found = word[1]
	}
	if found == "" {
		return nil
	}
	return fmt.Errorf("has the placeholder %s: variables are not expanded, so give the value", found)
}

// isRemote recognizes URLs, Windows shares and drives, and the HOST:PATH of scp, rsync, NFS, restic
// and rclone. As for scp, a colon after the first slash is part of a local name.
func isRemote(path string) bool {
	if filepath.VolumeName(path) != "" { // only on Windows, which opens such a path
		return false
	}
	if share, ok := strings.CutPrefix(path, "//"); ok {
		// A script that joins "/" and "/srv" makes two slashes as well.
		host, _, _ := strings.Cut(share, "/")
		return !exists("/" + host)
	}
	first, _, _ := strings.Cut(path, "/")
	if strings.HasPrefix(path, `\\`) || bucketHost.MatchString(first) {
		return true
	}
	return strings.Contains(first, ":") && !timeOfDay.MatchString(first)
}

func exists(path string) bool {
	_, err := os.Lstat(path)
	return err == nil
}
