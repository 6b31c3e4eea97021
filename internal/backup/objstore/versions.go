package objstore

import (
	"cmp"
	"context"
	"encoding/xml"
	"errors"
	"fmt"
	"net/http"
	"strings"

	"github.com/minio/minio-go/v7"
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
	var configuration minio.BucketVersioningConfiguration
	err = s.retryUnlessRefused(ctx, "read the versioning of", "", func(ctx context.Context) (err error) {
		configuration, err = s.client.GetBucketVersioning(ctx, s.bucket)
		return explainOtherDocument(err)
	})
	if err != nil && !errors.As(err, new(*RefusedError)) {
		return nil, false, err
	}
	versioned = configuration.Enabled() || configuration.Suspended() || s.transport.deleteMarker.Load()
	if !versioned && (err == nil || isUnimplemented(err)) {
		return nil, false, nil
	}
	var hasIDs bool
	err = s.retryUnlessRefused(ctx, "list the versions in", "", func(ctx context.Context) (err error) {
		versions, hasIDs, err = s.listVersions(ctx, want)
		return err
	})
	if !versioned && isUnimplemented(err) {
		return nil, false, nil
	}
	return versions, versioned || hasIDs, err
}

// explainOtherDocument turns a document that is no versioning configuration into a refusal, since no retry
// would change it. A server that does not know the request ignores its query, and lists the bucket.
// encoding/xml names the document's element only in its text.
func explainOtherDocument(err error) error {
	other, ok := errors.AsType[xml.UnmarshalError](err)
	switch {
	case !ok:
		return err
	case strings.HasSuffix(string(other), "<ListBucketResult>"):
		return minio.ErrorResponse{StatusCode: http.StatusNotImplemented, Code: "NotImplemented"}
	}
	return minio.ErrorResponse{Code: "MalformedXML", Message: string(other)}
}

func isUnimplemented(err error) bool {
	refused, ok := errors.AsType[*RefusedError](err)
	return ok && (refused.Status == http.StatusNotImplemented || refused.Code == "NotImplemented")
}

// listVersions also reports whether any object was written with versioning.
func (s *s3Store) listVersions(ctx context.Context, want func(string) bool) (versions []Version, hasIDs bool, _ error) {
	options := minio.ListObjectsOptions{Prefix: s.prefix, Recursive: true, WithVersions: true}
	for object := range s.client.ListObjectsIter(ctx, s.bucket, options) {
		if object.Err != nil {
			return nil, false, object.Err
		}
		// Without an id, a read or a delete would reach the current version.
		v := Version{Name: strings.TrimPrefix(object.Key, s.prefix), ID: cmp.Or(object.VersionID, nullVersion), Size: object.Size, Class: chargedClass(object.StorageClass)}
		hasIDs = hasIDs || v.ID != nullVersion
		if !object.IsLatest && !object.IsDeleteMarker && want(v.Name) {
			versions = append(versions, v)
		}
	}
	return versions, hasIDs, ctx.Err() // the iterator ends without an error when the context does
}

// GetVersion implements VersionStore.
func (s *s3Store) GetVersion(ctx context.Context, v Version) (data []byte, err error) {
	err = s.retryUnlessRefused(ctx, "read an old version of", v.Name, func(ctx context.Context) (err error) {
		data, err = s.getOnce(ctx, v.Name, minio.GetObjectOptions{VersionID: v.ID})
		return err
	})
	return data, err
}

// DeleteVersion implements VersionStore.
func (s *s3Store) DeleteVersion(ctx context.Context, v Version) error {
	err := s.retryUnlessRefused(ctx, "delete an old version of", v.Name, func(ctx context.Context) error {
		return s.client.RemoveObject(ctx, s.bucket, s.prefix+v.Name, minio.RemoveObjectOptions{VersionID: v.ID})
	})
	if errors.Is(err, ErrNotExist) {
		return nil
	}
	return err
}

// retryUnlessRefused is retry for a caller that goes on after a refusal, which it gets as a *RefusedError.
func (s *s3Store) retryUnlessRefused(ctx context.Context, operation, name string, attempt func(context.Context) error) error {
	var last error
	err := s.retry(ctx, operation, name, func(ctx context.Context) error {
		last = attempt(ctx)
		return last
	})
	response, responded := errors.AsType[minio.ErrorResponse](last)
	switch {
	case err == nil, !responded, isTemporary(response), isExpired(response), errors.Is(err, ErrNotExist), errors.Is(err, ErrCold):
		return err
	case response.Code == minio.NoSuchVersion:
		return fmt.Errorf("%s %s/%s: %w", operation, s, name, ErrNotExist)
	}
	message := strings.TrimSuffix(strings.Join(strings.Fields(response.Message), " "), ".")
	return &RefusedError{Status: response.StatusCode, Code: response.Code, Message: message}
}
