package shell

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"unicode"

	"github.com/dunlindb/dunlin/cql/wire"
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

var errExit = errors.New("exit")

// commands are what the shell answers by itself. Each is given what follows its name, in capitals.
var commands = map[string]func(s *Shell, argument string) error{
	"CONSISTENCY": (*Shell).consistency,
	"PAGING":      (*Shell).paging,
	"HELP":        func(s *Shell, _ string) error { return s.say(Help) },
	"EXIT":        func(*Shell, string) error { return errExit },
	"QUIT":        func(*Shell, string) error { return errExit },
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
