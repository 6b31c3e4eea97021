package backup

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/dunlindb/dunlin/internal/backup/objstore"
)

// KeptVersion is an old version in a bucket that has a match, or may have one, and that an erasure leaves.
type KeptVersion struct {
	File string `json:"file"`
	ID   string `json:"version_id,omitempty"` // empty if the versions cannot be listed
	Why  string `json:"why"`                  // with what to do
}

// versionErasure is step 3 of an Erasure: it removes the old versions of packs that have a match.
//
// An old version may be the last intact copy of a pack. So none is removed while a current file is missing,
// damaged or cold, and none that a backup names or may name.
type versionErasure struct {
	search *versionSearch // nil: the store has no versions
	// No removal is tried twice. refused has the server's reasons.
	accepted map[objstore.Version]bool
	refused  map[objstore.Version]error
	versionState
}

// versionState is what one look at the old versions has found.
type versionState struct {
	versioned bool
	unlisted  error // why the versions cannot be listed
	doomed    []objstore.Version
	kept      []KeptVersion
	removed   int
}

func newVersionErasure(packs *packSearch) *versionErasure {
	v := &versionErasure{accepted: map[objstore.Version]bool{}, refused: map[objstore.Version]error{}}
	if store, ok := packs.repo.store.(objstore.VersionStore); ok {
		v.search = newVersionSearch(store, packs)
	}
	return v
}

// exist reports whether the location shows an old version of any backup's file.
func (v *versionErasure) exist(ctx context.Context) (bool, error) {
	if v.search == nil {
		return false, nil
	}
	versions, _, err := v.search.list(ctx)
	if isRefused(err) {
		return false, nil
	}
	return len(versions) > 0, err
}

// lookAtVersions must follow a look, so that a pack that is deleted in between is seen by one of them.
func (e *Erasure) lookAtVersions(ctx context.Context) error {
	v := e.versions
	if v.search == nil {
		return nil
	}
	found, versioned, err := v.search.run(ctx, e.state.all)
	v.versionState = versionState{versioned: versioned, removed: len(v.accepted)}
	if isRefused(err) {
		v.unlisted = err
		return nil
	}
	if err != nil || len(found) == 0 {
		return err
	}
	packs := map[string]*packFinding{}
	for _, f := range found {
		packs[f.Name] = &packFinding{}
		if v.accepted[f.Version] {
			v.removed--
		}
	}
	uses, err := e.findUses(ctx, packs)
	if err != nil {
		return err
	}
	for _, f := range found {
		if why := e.whyKept(f, uses); why != "" {
			v.kept = append(v.kept, KeptVersion{File: f.Name, ID: f.ID, Why: why})
		} else {
			v.doomed = append(v.doomed, f.Version)
		}
	}
	return nil
}

// whyKept says why an old version must stay, or returns "".
func (e *Erasure) whyKept(f versionFinding, uses []packUses) string {
	switch {
	case e.versions.accepted[f.Version]:
		return "the server has accepted the removal, but still has the version. Delete it with the server's own tools"
	case e.versions.refused[f.Version] != nil:
		return fmt.Sprintf("the server refuses the removal (%v). Allow s3:DeleteObjectVersion, or wait until any Object Lock has ended", e.versions.refused[f.Version])
	case errors.Is(f.unread, objstore.ErrCold):
		return `a cold storage class prevents the search. Use "aws s3api restore-object --version-id", or delete the version`
	case f.unread != nil:
		return fmt.Sprintf("the server refuses the read (%v). Allow s3:GetObjectVersion", f.unread)
	case !isOurPack(f.Name):
		return "Dunlin has not written the file, which has a match. Delete the version"
	case len(e.state.all) == 0: // no prune deletes the last backup
		return "the location has no current backup, so its old versions may be the only copies. Put the backups back, or delete the version"
	case !f.matches && !e.options.DropDamaged:
		return "a damaged chunk may have a match. Add --drop-damaged to remove the version"
	case len(e.state.unreached) > 0:
		return "an old version may be needed to repair a current file. Deal with the current files first"
	}
	for i := range uses {
		switch b := &e.state.all[i]; {
		case isCold(uses[i].unknown) && e.mayName(b, f.Name):
			return fmt.Sprintf("the backup %s may need the file, but %v", b.ID, uses[i].unknown)
		case uses[i].unknown != nil && e.mayName(b, f.Name):
			return fmt.Sprintf("the backup %s may need the file, and cannot be read (%v). Repair that backup, or delete its %s and %s", b.ID, uses[i].unknown, manifestFile, startedFile)
		case slices.Contains(uses[i].packs, f.Name) && !e.state.doomed[f.Name]:
			return fmt.Sprintf(`the backup %s needs the file, whose current version differs. If "dunlin backup verify --read" passes, delete the old version`, b.ID)
		}
	}
	return ""
}

// removeDoomed goes on after a refusal, since a lock may cover only some versions. The next look reads each
// version that is still listed, so an accepted request alone proves nothing.
func (v *versionErasure) removeDoomed(ctx context.Context, report func(Progress)) error {
	progress := Progress{Step: "removing old versions", Total: int64(len(v.doomed))}
	for _, doomed := range v.doomed {
		switch err := v.search.store.DeleteVersion(ctx, doomed); {
		case isRefused(err):
			v.refused[doomed] = err
		case err != nil:
			return err
		default:
			v.accepted[doomed] = true
			delete(v.search.searched, doomed)
		}
		progress.Done++
		if report != nil {
			report(progress)
		}
	}
	return nil
}

// describe adds the result of the last look. deleted are the packs that the erasure has deleted.
func (v *versionErasure) describe(result *Erased, deleted []string) {
	result.Versioned = v.versioned
	result.Versions = v.removed
	result.KeptVersions = v.kept
	result.Unreached = slices.Concat(result.Unreached, summarizeKept(v.kept))
	if v.unlisted == nil {
		return
	}
	result.Unreached = append(result.Unreached, fmt.Sprintf("the bucket may keep matches in old versions, but the server refuses to list them (%v). "+
		"Allow s3:GetBucketVersioning and s3:ListBucketVersions", v.unlisted))
	for _, pack := range deleted {
		result.KeptVersions = append(result.KeptVersions, KeptVersion{File: pack, Why: "the file was deleted, but its versions cannot be listed"})
	}
}

// summarizeKept returns a sentence for each reason.
func summarizeKept(kept []KeptVersion) (sentences []string) {
	var firsts []KeptVersion
	counts := map[string]int{}
	for _, k := range kept {
		if counts[k.Why]++; counts[k.Why] == 1 {
			firsts = append(firsts, k)
		}
	}
	for _, k := range firsts {
		which := "an old version of " + k.File + " stays"
		if count := counts[k.Why]; count > 1 {
			which = fmt.Sprintf("%d old versions stay, such as one of %s", count, k.File)
		}
		sentences = append(sentences, which+": "+k.Why)
	}
	return sentences
}
