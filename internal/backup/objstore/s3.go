package objstore

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"path"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
	"github.com/minio/minio-go/v7/pkg/encrypt"
	"github.com/minio/minio-go/v7/pkg/s3utils"
)

// S3Options say how to use a bucket. Everything else comes from the AWS_* variables and ~/.aws.
type S3Options struct {
	// Endpoint is the server's URL. The default is the one that the AWS tools would use.
	Endpoint string
	// SSE and SSEKeyID are the server-side encryption to ask for. Empty: the bucket's default.
	SSE, SSEKeyID string
	// Warn hears now and then why an operation is being retried, on any goroutine. It may be nil.
	Warn func(message string)
}

type s3Store struct {
	bucket string
	prefix string // empty, or with a slash at its end

	endpoint    endpoint
	transport   *checkedTransport
	credentials *credentials.Credentials
	client      *minio.Core
	encryption  encrypt.ServerSide // nil: the bucket's default

	patience patience
	warn     func(message string)
	warned   atomic.Pointer[time.Time] // when warn was last called
}

func openS3(location string, options S3Options) (_ Store, err error) {
	s := &s3Store{patience: defaultPatience, warn: options.Warn}
	if s.bucket, s.prefix, err = splitLocation(location); err != nil {
		return nil, err
	}
	if s.encryption, err = newEncryption(options); err != nil {
		return nil, err
	}
	if err := trimVariables(); err != nil {
		return nil, err
	}
	profile, err := readProfile()
	if err != nil && needsProfile(options) {
		return nil, err
	}
	if s.endpoint, err = findEndpoint(options.Endpoint, profile); err != nil {
		return nil, err
	}
	transport, err := newTransport(s.endpoint.url.Scheme == "https", profile.setting("ca_bundle"))
	if err != nil {
		return nil, err
	}
	s.transport = &checkedTransport{next: endUploads{transport}}
	if s.credentials, err = findCredentials(profile); err != nil {
		return nil, CredentialsError{err}
	}
	if s.client, err = s.endpoint.newClient(s.bucket, s.credentials, s.transport); err != nil {
		return nil, err
	}
	return s, nil
}

// splitLocation splits what follows s3://.
func splitLocation(location string) (bucket, prefix string, err error) {
	bucket, prefix, _ = strings.Cut(location, "/")
	if strings.Contains(location, "?") && !strings.HasPrefix(prefix, "./") {
		return "", "", errors.New("an s3:// location takes no ?query: give the region with AWS_REGION, and the server with --endpoint. For a path that has a ? in its name, write s3://bucket/./path")
	}
	if err := s3utils.CheckValidBucketName(bucket); err != nil || strings.Contains(bucket, ":") {
		return "", "", fmt.Errorf("%q is not a bucket's name: write s3://bucket/path, and give the server with --endpoint", bucket)
	}
	if prefix = strings.Trim(path.Clean("/"+prefix), "/"); prefix != "" {
		prefix += "/"
	}
	return bucket, prefix, nil
}

func (s *s3Store) String() string { return strings.TrimSuffix("s3://"+s.bucket+"/"+s.prefix, "/") }

// Put sends one request, so that no multipart upload can be left behind. The server checks the MD5.
func (s *s3Store) Put(ctx context.Context, name string, data []byte) error {
	options := minio.PutObjectOptions{DisableMultipart: true, SendContentMd5: true, DisableContentSha256: true, ServerSideEncryption: s.encryption}
	return s.retry(ctx, "write", name, func(ctx context.Context) error {
		_, err := s.client.Client.PutObject(ctx, s.bucket, s.prefix+name, bytes.NewReader(data), int64(len(data)), options)
		return err
	})
}

func (s *s3Store) Get(ctx context.Context, name string) ([]byte, error) {
	return s.get(ctx, name, minio.GetObjectOptions{})
}

func (s *s3Store) GetRange(ctx context.Context, name string, offset, length int64) ([]byte, error) {
	var options minio.GetObjectOptions
	if err := options.SetRange(offset, offset+length-1); err != nil {
		return nil, fmt.Errorf("read %s/%s: %w", s, name, err)
	}
	data, err := s.get(ctx, name, options)
	if err == nil && int64(len(data)) < length {
		return nil, fmt.Errorf("read %s/%s: %w", s, name, ErrShort)
	}
	return data, err
}

func (s *s3Store) get(ctx context.Context, name string, options minio.GetObjectOptions) (data []byte, err error) {
	err = s.retry(ctx, "read", name, func(ctx context.Context) (err error) {
		data, err = s.getOnce(ctx, name, options)
		return err
	})
	return data, err
}

func (s *s3Store) getOnce(ctx context.Context, name string, options minio.GetObjectOptions) ([]byte, error) {
	body, info, _, err := s.client.GetObject(ctx, s.bucket, s.prefix+name, options)
	if err != nil {
		return nil, err
	}
	defer body.Close()
	buffer := bytes.NewBuffer(make([]byte, 0, min(max(info.Size, 0), 64<<20)+bytes.MinRead))
	if _, err := io.Copy(buffer, body); err != nil {
		return nil, err
	}
	return buffer.Bytes(), nil
}

// S3Concurrency reads 9,000 manifests in 4 s, at 30 ms each. S3 takes 5,500 reads a second for a prefix.
const S3Concurrency = 64

func (s *s3Store) Concurrency() int { return S3Concurrency }

// tiers has the storage classes that are not Warm. GLACIER_IR is.
var tiers = map[string]Tier{"GLACIER": Cold, "DEEP_ARCHIVE": Cold, "INTELLIGENT_TIERING": Automatic}

func (s *s3Store) List(ctx context.Context, folder string) (entries []Entry, err error) {
	err = s.retry(ctx, "list", folder, func(ctx context.Context) (err error) {
		entries, err = s.list(ctx, folder)
		return err
	})
	return entries, err
}

func (s *s3Store) list(ctx context.Context, folder string) ([]Entry, error) {
	prefix := s.prefix
	if folder != "" {
		prefix += folder + "/"
	}
	var entries []Entry
	for object := range s.client.ListObjectsIter(ctx, s.bucket, minio.ListObjectsOptions{Prefix: prefix}) {
		if object.Err != nil {
			return nil, object.Err
		}
		name, isFolder := strings.CutSuffix(strings.TrimPrefix(object.Key, prefix), "/")
		if name != "" { // some tools make an object for the folder itself
			entries = append(entries, Entry{Name: name, Size: object.Size, Folder: isFolder, Tier: tiers[object.StorageClass], Class: chargedClass(object.StorageClass)})
		}
	}
	// The iterator ends without an error when the context does. A partial listing must never
	// pass for a whole one, since prune deletes what no listed backup needs.
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	slices.SortFunc(entries, func(a, b Entry) int { return strings.Compare(a.Name, b.Name) })
	return entries, nil
}

func (s *s3Store) Delete(ctx context.Context, name string) error {
	err := s.retry(ctx, "delete", name, func(ctx context.Context) error {
		return s.client.RemoveObject(ctx, s.bucket, s.prefix+name, minio.RemoveObjectOptions{})
	})
	if errors.Is(err, ErrNotExist) {
		return nil
	}
	return err
}

// Versioned implements Bucket. The bucket's configuration needs a permission of its own, so the
// headers of earlier responses count too.
func (s *s3Store) Versioned(ctx context.Context) bool {
	if s.transport.deleteMarker.Load() {
		return true
	}
	ctx, cancel := context.WithTimeout(ctx, s.patience.contact)
	defer cancel()
	configuration, err := s.client.GetBucketVersioning(ctx, s.bucket)
	if err != nil {
		return s.transport.readVersion.Load()
	}
	// Suspending versioning keeps the versions that exist.
	return configuration.Enabled() || configuration.Suspended() && s.transport.readVersion.Load()
}

// expireCredentials makes the next request fetch new credentials, and reports whether their source has any.
func (s *s3Store) expireCredentials() bool {
	value, err := s.credentials.GetWithContext(nil)
	s.credentials.Expire()
	return err != nil || !value.Expiration.IsZero()
}
