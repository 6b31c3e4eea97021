package backup

import (
	"errors"
	"fmt"
	"strings"

	"github.com/dunlindb/dunlin/internal/backup/objstore"
)

// ColdCure says how to make files in a cold storage class readable.
const ColdCure = `restore such objects with "aws s3api restore-object", wait until S3 has done so, and copy each onto itself with the ` +
	`storage class STANDARD or GLACIER_IR. Remove the lifecycle rule that has moved them`

// ColdError says that files are in a storage class such as Glacier. They are intact, but cannot be read at once.
type ColdError struct{ Files []string }

func (e *ColdError) Error() string {
	const most = 3
	names := strings.Join(e.Files[:min(len(e.Files), most)], ", ")
	verb := "is"
	if len(e.Files) > 1 {
		verb = "are"
	}
	if len(e.Files) > most {
		names += fmt.Sprintf(" and %d more files", len(e.Files)-most)
	}
	return fmt.Sprintf(`%s %s in a cold storage class, such as Glacier, and cannot be read ("dunlin backup verify" lists all): %s`, names, verb, ColdCure)
}

func asCold(name string, err error) error {
	if errors.Is(err, objstore.ErrCold) {
		return &ColdError{Files: []string{name}}
	}
	return err
}

func isCold(err error) bool { return errors.As(err, new(*ColdError)) }

// UnreadableFile returns the file that an error is about, if that file is damaged or cold. The store
// itself then works, and other files can be read.
func UnreadableFile(err error) (name string, ok bool) {
	if damage, ok := errors.AsType[*DamageError](err); ok {
		return damage.File, true
	}
	if cold, ok := errors.AsType[*ColdError](err); ok {
		return cold.Files[0], true
	}
	return "", false
}

func isUnreadable(err error) bool { return isDamage(err) || isCold(err) }
