package objstore

import (
	"bytes"
	"context"
	"crypto/md5"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"net"
	"net/url"
	"path"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"
	"github.com/aws/smithy-go/middleware"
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
	credentials *aws.CredentialsCache
	client      *s3.Client
	encryption  encryption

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
	if err := s.connect(options); err != nil {
		return nil, err
	}
	return s, nil
}

// bucketName allows capitals and underscores, as older buckets have.
var bucketName = regexp.MustCompile(`^[A-Za-z0-9][\w.-]{1,61}[A-Za-z0-9]$`)

// splitLocation splits what follows s3://.
func splitLocation(location string) (bucket, prefix string, err error) {
	bucket, prefix, _ = strings.Cut(location, "/")
	if strings.Contains(location, "?") && !strings.HasPrefix(prefix, "./") {
		return "", "", errors.New("an s3:// location takes no ?query: give the region with AWS_REGION, and the server with --endpoint. For a path that has a ? in its name, write s3://bucket/./path")
	}
	if !bucketName.MatchString(bucket) || net.ParseIP(bucket) != nil {
		return "", "", fmt.Errorf("%q is not a bucket's name: write s3://bucket/path, and give the server with --endpoint", bucket)
	}
	if prefix = strings.Trim(path.Clean("/"+prefix), "/"); prefix != "" {
		prefix += "/"
	}
	return bucket, prefix, nil
}

func (s *s3Store) String() string { return strings.TrimSuffix("s3://"+s.bucket+"/"+s.prefix, "/") }

// key is an object's name in the bucket.
func (s *s3Store) key(name string) *string { return aws.String(s.prefix + name) }

// Put sends one request, so that no multipart upload can be left behind. The server checks the MD5.
func (s *s3Store) Put(ctx context.Context, name string, data []byte) error {
	sum := md5.Sum(data)
	return s.retry(ctx, "write", name, func(ctx context.Context, retries option) error {
		_, err := s.client.PutObject(ctx, &s3.PutObjectInput{
			Bucket: &s.bucket, Key: s.key(name), Body: bytes.NewReader(data),
			ContentMD5:           aws.String(base64.StdEncoding.EncodeToString(sum[:])),
			ServerSideEncryption: s.encryption.algorithm, SSEKMSKeyId: s.encryption.keyID,
		}, retries)
		return err
	})
}

func (s *s3Store) Get(ctx context.Context, name string) (data []byte, err error) {
	err = s.retry(ctx, "read", name, s.download(s3.GetObjectInput{Key: s.key(name)}, &data))
	return data, err
}

func (s *s3Store) GetRange(ctx context.Context, name string, offset, length int64) (data []byte, err error) {
	if offset < 0 || length <= 0 { // a server would ignore such a range
		return nil, fmt.Errorf("read %s/%s: %d bytes from byte %d are no range", s, name, length, offset)
	}
	part := s3.GetObjectInput{Key: s.key(name), Range: aws.String(fmt.Sprintf("bytes=%d-%d", offset, offset+length-1))}
	err = s.retry(ctx, "read", name, s.download(part, &data))
	if err == nil && int64(len(data)) < length {
		return nil, fmt.Errorf("read %s/%s: %w", s, name, ErrShort)
	}
	return data, err
}

// download reads an object into data. It reads the body inside the SDK's attempt, so that a broken one is retried.
func (s *s3Store) download(input s3.GetObjectInput, data *[]byte) call {
	input.Bucket = &s.bucket
	read := func(ctx context.Context, in middleware.DeserializeInput, next middleware.DeserializeHandler) (middleware.DeserializeOutput, middleware.Metadata, error) {
		out, metadata, err := next.HandleDeserialize(ctx, in)
		if err != nil {
			return out, metadata, err
		}
		object := out.Result.(*s3.GetObjectOutput)
		defer object.Body.Close()
		buffer := bytes.NewBuffer(make([]byte, 0, min(max(aws.ToInt64(object.ContentLength), 0), 64<<20)+bytes.MinRead))
		if _, err = io.Copy(buffer, object.Body); err == nil {
			*data = buffer.Bytes()
		}
		return out, metadata, err
	}
	return func(ctx context.Context, retries option) error {
		_, err := s.client.GetObject(ctx, &input, retries, s3.WithAPIOptions(func(stack *middleware.Stack) error {
			return stack.Deserialize.Add(middleware.DeserializeMiddlewareFunc("ReadBody", read), middleware.Before)
		}))
		return err
	}
}

// S3Concurrency reads 9,000 manifests in 4 s, at 30 ms each. S3 takes 5,500 reads a second for a prefix.
const S3Concurrency = 64

func (s *s3Store) Concurrency() int { return S3Concurrency }

// tiers has the storage classes that are not Warm. GLACIER_IR is.
var tiers = map[string]Tier{"GLACIER": Cold, "DEEP_ARCHIVE": Cold, "INTELLIGENT_TIERING": Automatic}

func (s *s3Store) List(ctx context.Context, folder string) (entries []Entry, err error) {
	err = s.retry(ctx, "list", folder, func(ctx context.Context, retries option) (err error) {
		entries, err = s.list(ctx, folder, retries)
		return err
	})
	return entries, err
}

// errPartialListing is a listing that says that it goes on, but not where. The SDK's paginators would end
// there. It must never pass for a whole one, since prune deletes what no listed backup needs.
var errPartialListing = &RefusedError{Code: "a partial listing", Message: "it does not say where the next page begins"}

func (s *s3Store) list(ctx context.Context, folder string, retries option) (entries []Entry, _ error) {
	prefix := s.prefix
	if folder != "" {
		prefix += folder + "/"
	}
	input := s3.ListObjectsV2Input{Bucket: &s.bucket, Prefix: &prefix, Delimiter: aws.String("/"), EncodingType: types.EncodingTypeUrl}
	for {
		page, err := s.client.ListObjectsV2(ctx, &input, retries)
		if err != nil {
			return nil, err
		}
		for _, common := range page.CommonPrefixes {
			page.Contents = append(page.Contents, types.Object{Key: common.Prefix})
		}
		for _, object := range page.Contents {
			name, isFolder := strings.CutSuffix(strings.TrimPrefix(decodeKey(object.Key, page.EncodingType), prefix), "/")
			class := string(object.StorageClass)
			if name != "" { // some tools make an object for the folder itself
				entries = append(entries, Entry{Name: name, Size: aws.ToInt64(object.Size), Folder: isFolder, Tier: tiers[class], Class: chargedClass(class)})
			}
		}
		switch {
		case !aws.ToBool(page.IsTruncated):
			slices.SortFunc(entries, func(a, b Entry) int { return strings.Compare(a.Name, b.Name) })
			return entries, nil
		case aws.ToString(page.NextContinuationToken) == "":
			return nil, errPartialListing
		}
		input.ContinuationToken = page.NextContinuationToken
	}
}

// decodeKey undoes the encoding of a listing, without which XML could not hold every name.
func decodeKey(key *string, encoding types.EncodingType) string {
	if decoded, err := url.QueryUnescape(aws.ToString(key)); err == nil && encoding == types.EncodingTypeUrl {
		return decoded
	}
	return aws.ToString(key)
}

func (s *s3Store) Delete(ctx context.Context, name string) error {
	err := s.retry(ctx, "delete", name, func(ctx context.Context, retries option) error {
		_, err := s.client.DeleteObject(ctx, &s3.DeleteObjectInput{Bucket: &s.bucket, Key: s.key(name)}, retries)
		return err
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
	ctx, cancel := context.WithTimeout(ctx, s.transport.contact)
	defer cancel()
	configuration, err := s.client.GetBucketVersioning(ctx, &s3.GetBucketVersioningInput{Bucket: &s.bucket}, s.inRegion)
	if err != nil {
		return s.transport.readVersion.Load()
	}
	// Suspending versioning keeps the versions that exist.
	suspended := configuration.Status == types.BucketVersioningStatusSuspended
	return configuration.Status == types.BucketVersioningStatusEnabled || (suspended && s.transport.readVersion.Load())
}
