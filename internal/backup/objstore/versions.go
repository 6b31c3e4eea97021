package objstore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"
)

// VersionStore is a Store that may keep deleted and overwritten objects as old versions.
// Each method returns a *RefusedError if the server refuses the request.
type VersionStore interface {
	Store
	// OldVersions lists the old versions of the objects whose names want accepts, without delete markers.
	// versioned says that versioning is enabled or suspended, and is valid with an error too.
	OldVersions(ctx context.Context, want func(name string) bool) (versions []Version, versioned bool, err error)
	// GetVersion is Get for an old version.
	GetVersion(ctx context.Context, v Version) ([]byte, error)
	// DeleteVersion removes an old version for good, if it exists. It never bypasses an Object Lock.
	DeleteVersion(ctx context.Context, v Version) error
}

var _ VersionStore = (*s3Store)(nil)

// Version is an old version of an object.
type Version struct {
	Name  string // in the store, with its folders
	ID    string
	Size  int64
	Class string // see Entry.Class
}

// RefusedError is a response that no retry changes, such as for a missing permission or an Object Lock.
// Servers have no common code for a lock.
type RefusedError struct {
	Status        int
	Code, Message string
}

func (e *RefusedError) Error() string {
	return strings.TrimSuffix(fmt.Sprintf("%s: %.200s", e.Code, e.Message), ": ")
}

// nullVersion is the id of a version that was written while versioning was off.
const nullVersion = "null"

// OldVersions implements VersionStore. Either of two permissions shows that a bucket has no old versions.
func (s *s3Store) OldVersions(ctx context.Context, want func(string) bool) (versions []Version, versioned bool, err error) {
	var status types.BucketVersioningStatus
	err = s.retryUnlessRefused(ctx, "read the versioning of", "", func(ctx context.Context, retries option) error {
		configuration, err := s.client.GetBucketVersioning(ctx, &s3.GetBucketVersioningInput{Bucket: &s.bucket}, retries)
		if err == nil {
			status = configuration.Status
		}
		return err
	})
	if err != nil && !errors.As(err, new(*RefusedError)) {
		return nil, false, err
	}
	versioned = status == types.BucketVersioningStatusEnabled || status == types.BucketVersioningStatusSuspended || s.transport.deleteMarker.Load()
	if !versioned && (err == nil || isUnimplemented(err)) {
		return nil, false, nil
	}
	var hasIDs bool
	err = s.retryUnlessRefused(ctx, "list the versions in", "", func(ctx context.Context, retries option) (err error) {
		versions, hasIDs, err = s.listVersions(ctx, want, retries)
		return err
	})
	if !versioned && isUnimplemented(err) {
		return nil, false, nil
	}
	return versions, versioned || hasIDs, err
}

func isUnimplemented(err error) bool {
	refused, ok := errors.AsType[*RefusedError](err)
	return ok && (refused.Status == http.StatusNotImplemented || refused.Code == "NotImplemented")
}

// listVersions also reports whether any object was written with versioning.
func (s *s3Store) listVersions(ctx context.Context, want func(string) bool, retries option) (versions []Version, hasIDs bool, _ error) {
	input := s3.ListObjectVersionsInput{Bucket: &s.bucket, Prefix: &s.prefix, EncodingType: types.EncodingTypeUrl}
	for {
		page, err := s.client.ListObjectVersions(ctx, &input, retries)
		if err != nil {
			return nil, false, err
		}
		for _, marker := range page.DeleteMarkers {
			hasIDs = hasIDs || versionID(marker.VersionId) != nullVersion
		}
		for _, object := range page.Versions {
			name := strings.TrimPrefix(decodeKey(object.Key, page.EncodingType), s.prefix)
			v := Version{Name: name, ID: versionID(object.VersionId), Size: aws.ToInt64(object.Size), Class: chargedClass(string(object.StorageClass))}
			hasIDs = hasIDs || v.ID != nullVersion
			if !aws.ToBool(object.IsLatest) && want(name) {
				versions = append(versions, v)
			}
		}
		next := decodeKey(page.NextKeyMarker, page.EncodingType)
		switch {
		case !aws.ToBool(page.IsTruncated):
			return versions, hasIDs, nil
		case next == "":
			return nil, false, errPartialListing
		}
		input.KeyMarker, input.VersionIdMarker = &next, nil
		if aws.ToString(page.NextVersionIdMarker) != "" { // S3 refuses an empty one
			input.VersionIdMarker = page.NextVersionIdMarker
		}
	}
}

// versionID is never empty: without an id, a read or a delete would reach the current version.
func versionID(listed *string) string { return cmp.Or(aws.ToString(listed), nullVersion) }

// GetVersion implements VersionStore.
func (s *s3Store) GetVersion(ctx context.Context, v Version) (data []byte, err error) {
	err = s.retryUnlessRefused(ctx, "read an old version of", v.Name, s.download(s3.GetObjectInput{Key: s.key(v.Name), VersionId: &v.ID}, &data))
	return data, err
}

// DeleteVersion implements VersionStore.
func (s *s3Store) DeleteVersion(ctx context.Context, v Version) error {
	err := s.retryUnlessRefused(ctx, "delete an old version of", v.Name, func(ctx context.Context, retries option) error {
		_, err := s.client.DeleteObject(ctx, &s3.DeleteObjectInput{Bucket: &s.bucket, Key: s.key(v.Name), VersionId: &v.ID}, retries)
		return err
	})
	if errors.Is(err, ErrNotExist) {
		return nil
	}
	return err
}

// retryUnlessRefused is retry for a caller that goes on after a refusal, which it gets as a *RefusedError.
func (s *s3Store) retryUnlessRefused(ctx context.Context, operation, name string, do call) error {
	var last error
	err := s.retry(ctx, operation, name, func(ctx context.Context, retries option) error {
		last = do(ctx, retries)
		return last
	})
	response, responded := responseOf(last)
	switch {
	case err == nil, !responded, isTemporary(response), isExpired(response), errors.Is(err, ErrNotExist), errors.Is(err, ErrCold):
		return err
	case response.Code == "NoSuchVersion":
		return fmt.Errorf("%s %s/%s: %w", operation, s, name, ErrNotExist)
	}
	return response
}
