package backup

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/dunlindb/dunlin/internal/backup/objstore"
)

// One response of a store can be wrong: a proxy, a cache or a network file system may deny a file,
// garble it, or leave it out of a listing. Prune would then delete too much, and a restore would
// take an older backup or undo its work. So each such finding needs a second witness.

// readTwice repeats a read that has found damage.
func readTwice[T any](read func() (T, error)) (T, error) {
	result, err := read()
	if isDamage(err) {
		return read()
	}
	return result, err
}

// listTwice returns the entries that either of two listings has, sorted by name.
func listTwice(ctx context.Context, store objstore.Reader, folder string) ([]objstore.Entry, error) {
	first, err := store.List(ctx, folder)
	if err != nil {
		return nil, err
	}
	second, err := store.List(ctx, folder)
	if err != nil {
		return nil, err
	}
	both := slices.Concat(first, second)
	slices.SortStableFunc(both, func(a, b objstore.Entry) int { return strings.Compare(a.Name, b.Name) })
	return slices.Compact(both), nil
}

// summarize tells the state of a backup. Its manifest or its started file counts as absent only
// if the folder's listing lacks that file too.
func (r *Repository) summarize(ctx context.Context, id string) (Summary, error) {
	// A running backup may store each of the two files between a read and the listing.
	const attempts = 4
	var disputed string
	for range attempts {
		s, absent, err := r.readSummary(ctx, id)
		if err != nil || len(absent) == 0 {
			return s, err
		}
		entries, err := r.store.List(ctx, id)
		if err != nil {
			return Summary{}, err
		}
		i := slices.IndexFunc(entries, func(e objstore.Entry) bool { return slices.Contains(absent, e.Name) })
		if i < 0 {
			return s, nil
		}
		disputed = id + "/" + entries[i].Name
	}
	return Summary{}, r.disagreement(disputed)
}

func (r *Repository) disagreement(name string) error {
	return fmt.Errorf("%s lists %s, but a read says that it does not exist: check the storage and any proxy or cache before it, and run the command again", r, name)
}

// addUnlistedBases adds the backups that the listing has left out, but that other backups build on.
func (r *Repository) addUnlistedBases(ctx context.Context, all []Summary) ([]Summary, error) {
	seen := map[string]bool{}
	for _, b := range all {
		seen[b.ID] = true
	}
	for added := all; len(added) > 0; {
		var ids []string
		for i := range added {
			for _, id := range added[i].BuildsOn {
				if !seen[id] && idPattern.MatchString(id) {
					seen[id] = true
					ids = append(ids, id)
				}
			}
		}
		bases, err := r.summarizeAll(ctx, ids)
		if err != nil {
			return nil, err
		}
		added = withoutLeftovers(bases) // the others were pruned
		all = append(all, added...)
	}
	return all, nil
}
