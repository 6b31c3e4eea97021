// Package objstore stores named, immutable objects in a directory or an S3 bucket. It is where
// backups go.
//
// Names are relative, with slashes. An object appears whole or not at all, and is durable once
// Put returns. Every method is safe for concurrent use.
package objstore

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"regexp"
	"strings"

	"github.com/dunlindb/dunlin/internal/input/literal"
)

// Store is a directory or a prefix in a bucket.
type Store interface {
	Reader
	// Put stores an object.
	Put(ctx context.Context, name string, data []byte) error
	// Delete removes an object, if it exists.
	Delete(ctx context.Context, name string) error
}

// Reader is the part of a Store that changes nothing.
type Reader interface {
	// Get reads a whole object. The error for a missing one wraps ErrNotExist.
	Get(ctx context.Context, name string) ([]byte, error)
	// GetRange reads a part of an object. The error for a shorter object wraps ErrShort.
	GetRange(ctx context.Context, name string, offset, length int64) ([]byte, error)
	// List returns what is directly in a folder, sorted by name. The top folder is "".
	// A folder that does not exist is empty.
	List(ctx context.Context, folder string) ([]Entry, error)
	// Concurrency is how many small requests at a time hide the store's latency.
	Concurrency() int
	// String is the location as a user writes it.
	String() string
}

// Entry is an object or a folder.
type Entry struct {
	Name   string // within its folder
	Size   int64
	Folder bool
	Tier   Tier
	Class  string // the storage class, if it has a ReadFee
}

// Tier says whether an object's storage class allows a read at once.
type Tier int

// The tiers.
const (
	Warm      Tier = iota
	Automatic      // S3 may have made the object cold, and its listings do not tell
	Cold           // a read fails with ErrCold, except for some days after S3 has restored the object
)

// Errors that say something about an object, and not about the way to it.
var (
	ErrNotExist = fs.ErrNotExist
	ErrShort    = errors.New("the file is cut off")
	ErrCold     = errors.New("the object is in a cold storage class, such as Glacier")
)

// CredentialsError says that Open has found no usable credentials for S3.
type CredentialsError struct{ error }

var (
	urlScheme = regexp.MustCompile(`^[\w+.:-]*$`)
	// urlWithSecret allows for a slash in the secret, as Amazon's keys have.
	urlWithSecret = regexp.MustCompile(`^\W?[\w+.:-]+://[^/@]*:.*@`)
)

// Open returns the store at a location: a directory, or s3://bucket/path. It creates nothing.
func Open(location string, options S3Options) (Store, error) {
	scheme, rest, isURL := strings.Cut(location, "://")
	switch {
	case location == "":
		return nil, errors.New("the location is empty: give a directory or s3://bucket/path")
	case urlWithSecret.MatchString(location): // the other errors quote the location
		return nil, errors.New("a location takes no credentials: write s3://bucket/path, and " + howToGiveCredentials)
	case location == "-":
		return nil, errors.New("a backup is a directory, not standard input or output: give a directory or s3://bucket/path. If you mean exactly this local name, write ./-")
	case isURL && strings.EqualFold(scheme, "s3"):
		if err := checkS3Path(rest); err != nil {
			return nil, fmt.Errorf("the location %q %w", location, err)
		}
		return openS3(rest, options)
	case isURL && scheme == "file" && strings.HasPrefix(rest, "/"):
		location = rest
	case isURL && urlScheme.MatchString(scheme), strings.HasPrefix(strings.ToLower(location), "s3:"):
		return nil, fmt.Errorf("%q is neither a directory nor s3://bucket/path: for an S3 server other than Amazon's, add --endpoint URL", location)
	}
	// A directory of this name proves nothing: an earlier release may have created it by mistake.
	if err := literal.CheckPath(location); err != nil {
		return nil, fmt.Errorf("the location %q %w", location, err)
	}
	if options.Endpoint != "" {
		return nil, fmt.Errorf("--endpoint is for S3, but %q is a directory: write s3://bucket/path", location)
	}
	if options.SSE != "" || options.SSEKeyID != "" {
		return nil, fmt.Errorf("--sse is for S3, but %q is a directory: use the disk's encryption", location)
	}
	return Dir(location), nil
}

// checkS3Path refuses a bucket/path with a placeholder. Backups that are already under such a path
// are reached as bucket/./path.
func checkS3Path(location string) error {
	bucket, path, _ := strings.Cut(location, "/")
	err := literal.CheckValue(location)
	switch {
	case err == nil, strings.HasPrefix(path, "./"):
		return nil
	case literal.CheckValue(bucket) != nil:
		return err
	}
	return fmt.Errorf("%w. If you mean exactly this path, put ./ after %s/", err, bucket)
}
