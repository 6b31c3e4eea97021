package groupsync

import (
	"fmt"
	"regexp"
)

var validName = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9._-]{0,63}$`)

// CheckName refuses a group's name that would need quoting in a path or a shell.
func CheckName(name string) error {
	if !validName.MatchString(name) {
		return fmt.Errorf("group is %.80q: use up to 64 ASCII letters, digits, dots, dashes and underscores, beginning with a letter or digit", name)
	}
	return nil
}
