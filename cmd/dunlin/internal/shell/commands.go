package shell

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"unicode"

	"github.com/dunlindb/dunlin/internal/frontend/cql/wire"
)

// Help tells what can be typed.
const Help = `Statements end with a semicolon, and may take several lines. Besides:
  DESCRIBE KEYSPACES | TABLES | TYPES | SCHEMA | name;
  USE keyspace;
  CONSISTENCY [level];     QUORUM at first
  PAGING [ON | OFF | n];   how many rows are shown at once
  HELP;
  EXIT;                    or Ctrl-D
Ctrl-C drops what is typed, or stops waiting for an answer.`

// FullHelp is Help and what it lacks. It is a function because the value of an exported constant is part of the API.
func FullHelp() string {
	return Help + "\nSERIAL CONSISTENCY [SERIAL | LOCAL_SERIAL] sets the level of conditions, SERIAL at first." +
		"\nAs in cqlsh, the shell's commands need no semicolon at the end of a line, except USE."
}

var errExit = errors.New("exit")

// commands are what the shell answers by itself. Each is given what follows its name, in capitals.
var commands = map[string]func(s *Shell, argument string) error{
	"CONSISTENCY": (*Shell).consistency,
	"SERIAL":      (*Shell).serialConsistency,
	"PAGING":      (*Shell).paging,
	"HELP":        func(s *Shell, _ string) error { return s.say(FullHelp()) },
	"EXIT":        func(*Shell, string) error { return errExit },
	"QUIT":        func(*Shell, string) error { return errExit },

	// Commands of cqlsh. A script goes on after those that would change no data.
	"EXPAND":  ignored("EXPAND", "SELECT JSON shows wide rows"),
	"TRACING": ignored("TRACING", "nodes keep no traces"),
	"SHOW":    ignored("SHOW", "see system.local"),
	"CLEAR":   ignored("CLEAR", "this shell only appends to its output"),
	"SOURCE":  unsupported("SOURCE", "run that file with --file, or run this one with cqlsh"),
	"CAPTURE": unsupported("CAPTURE", "redirect the output, or run this with cqlsh"),
	"LOGIN":   unsupported("LOGIN", "set DUNLIN_USER and DUNLIN_PASSWORD"),
	"COPY":    unsupported("COPY", "run it with cqlsh, which works with Dunlin"),
}

func ignored(name, why string) func(*Shell, string) error {
	return func(s *Shell, argument string) error {
		if argument != "OFF" {
			fmt.Fprintf(s.loud, "warning: %s has no effect here: %s\n", name, why)
		}
		return nil
	}
}

func unsupported(name, instead string) func(*Shell, string) error {
	return func(*Shell, string) error {
		return fmt.Errorf("%s is a command of cqlsh that this shell lacks: %s", name, instead)
	}
}

// firstWord cuts off a statement's first word, and puts that in capitals.
func firstWord(statement string) (word, rest string) {
	statement = strings.TrimSpace(statement)
	rest = strings.TrimLeftFunc(statement, unicode.IsLetter)
	return strings.ToUpper(strings.TrimSuffix(statement, rest)), strings.TrimSpace(rest)
}

func (s *Shell) say(what any) error {
	_, err := fmt.Fprintln(s.out, what)
	return err
}

func (s *Shell) consistency(name string) error {
	if name == "" {
		return s.say(s.level)
	}
	var names []string
	for level := range wire.LocalOne + 1 {
		if level.String() == name {
			s.level = level
			return nil
		}
		names = append(names, level.String())
	}
	return fmt.Errorf("CONSISTENCY takes one of %s", strings.Join(names, ", "))
}

func (s *Shell) serialConsistency(argument string) error {
	switch strings.Join(strings.Fields(argument), " ") {
	case "CONSISTENCY":
		return s.say(s.serial)
	case "CONSISTENCY SERIAL":
		s.serial = wire.Serial
	case "CONSISTENCY LOCAL_SERIAL":
		s.serial = wire.LocalSerial
	default:
		return errors.New("SERIAL CONSISTENCY takes SERIAL or LOCAL_SERIAL")
	}
	return nil
}

func (s *Shell) paging(how string) error {
	switch rows, err := strconv.ParseInt(how, 10, 32); {
	case how == "" && s.page == 0:
		return s.say("OFF")
	case how == "":
		return s.say(s.page)
	case how == "ON":
		s.page = screenPage
	case how == "OFF":
		s.page = 0
	case err == nil && rows > 0:
		s.page = int(rows)
	default:
		return errors.New("PAGING takes ON, OFF or a number of rows")
	}
	return nil
}
