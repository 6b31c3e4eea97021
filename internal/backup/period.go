package backup

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/google/uuid"

	"github.com/dunlindb/dunlin/internal/backup/objstore"
	"github.com/dunlindb/dunlin/internal/model/schema"
)

// A location remembers for how long it keeps events, in a folder such as 00000000T000001Z-5f3a9c1e.
//
// The folder looks like a backup of a newer format, because that is the only thing that stops the prune
// of releases up to 0.5. In place of a time, its name has a revision: a change writes a new folder,
// and then deletes the old ones. Its two files are equal, so one lost file does not end the archive.
const periodPrefix = "00000000T"

var periodFiles = []string{manifestFile, startedFile}

type periodFile struct {
	Format     int             `json:"format"`
	KeepEvents *schema.Seconds `json:"keep_events_seconds"`
}

func isPeriodFolder(e objstore.Entry) bool {
	return e.Folder && idPattern.MatchString(e.Name) && strings.HasPrefix(e.Name, periodPrefix)
}

func isBackupFolder(e objstore.Entry) bool {
	return e.Folder && idPattern.MatchString(e.Name) && !isPeriodFolder(e)
}

func revisionOf(folder string) int {
	digits, _, _ := strings.Cut(strings.TrimPrefix(folder, periodPrefix), "Z")
	revision, _ := strconv.Atoi(digits) // idPattern has matched
	return revision
}

// PeriodError says that a location is an archive, and that its period cannot be read.
type PeriodError struct{ Cause error }

func (e *PeriodError) Error() string {
	return fmt.Sprintf(`the archive's period is unknown (%v): set it again with "dunlin backup prune --keep-events PERIOD"`, e.Cause)
}

// Period returns for how long a location with some backups keeps events; 0 if it is no archive. The
// error may be a *PeriodError.
func (r *Repository) Period(ctx context.Context, all []Summary) (time.Duration, error) {
	folders, err := r.periodFolders(ctx)
	if err != nil {
		return 0, err
	}
	if len(folders) == 0 && slices.ContainsFunc(all, func(b Summary) bool { return b.Extract != nil }) {
		return 0, &PeriodError{fmt.Errorf("its folder, %s…, is missing", periodPrefix)}
	}
	var longest time.Duration // two commands may have written the same revision
	for _, folder := range folders {
		if revisionOf(folder) < revisionOf(folders[len(folders)-1]) {
			continue
		}
		period, err := r.readPeriod(ctx, folder)
		if isDamage(err) {
			return 0, &PeriodError{err}
		}
		if err != nil {
			return 0, err
		}
		longest = max(longest, period)
	}
	return longest, nil
}

// periodFolders returns the folders by revision.
func (r *Repository) periodFolders(ctx context.Context) (folders []string, err error) {
	entries, err := listTwice(ctx, r.store, "")
	for _, e := range entries {
		if isPeriodFolder(e) {
			folders = append(folders, e.Name)
		}
	}
	return folders, err
}

func (r *Repository) readPeriod(ctx context.Context, folder string) (time.Duration, error) {
	var copies []time.Duration
	for _, name := range periodFiles {
		var file periodFile
		switch err := r.readSealed(ctx, folder+"/"+name, &file); {
		case errors.Is(err, objstore.ErrNotExist):
		case err != nil:
			return 0, err
		case file.KeepEvents == nil:
			return 0, &DamageError{folder + "/" + name, "it has no period"}
		default:
			copies = append(copies, file.KeepEvents.Duration())
		}
	}
	if len(copies) == 0 {
		return 0, &DamageError{folder + "/" + manifestFile, "it is missing"}
	}
	return slices.Max(copies), nil
}

func (r *Repository) writePeriod(ctx context.Context, period time.Duration) error {
	old, err := r.periodFolders(ctx)
	if err != nil {
		return err
	}
	revision := 1
	if len(old) > 0 {
		revision = revisionOf(old[len(old)-1]) + 1
	}
	folder := fmt.Sprintf("%s%06dZ-%s", periodPrefix, revision, uuid.NewString()[:8])
	for _, name := range periodFiles {
		if err := r.putSealed(ctx, folder+"/"+name, periodFile{archiveFormat, new(schema.Seconds(period))}); err != nil {
			return fmt.Errorf("store the archive's period: %w", err)
		}
	}
	return r.deletePeriods(ctx, old)
}

// deletePeriods deletes folders in the order of their revisions, so an interruption revives no older period.
func (r *Repository) deletePeriods(ctx context.Context, folders []string) error {
	for _, folder := range folders {
		entries, err := listTwice(ctx, r.store, folder)
		if err != nil {
			return err
		}
		if err := r.deleteFiles(ctx, appendOurs(nil, folder, entries, Finished), nil); err != nil {
			return err
		}
	}
	return nil
}
