package files

import (
	"fmt"
	"regexp"
	"strings"
)

const (
	scheme = "s3://"
	// maxURL lets a URL be the key of a record, and keeps the keys of objects below S3's 1,024 bytes.
	maxURL = 255
)

// BucketURL is a prefix in a bucket, which may stand where a backup has a path.
type BucketURL struct {
	Bucket string
	Prefix string // empty, or with a slash at its end
}

// IsBucketURL reports whether text is meant as a bucket, and not as a path.
func IsBucketURL(text string) bool { return strings.HasPrefix(strings.ToLower(text), scheme) }

var urlPattern = regexp.MustCompile(`^s3://(\w[\w.-]*)/((?:[^/?#[:cntrl:]]+/)*)$`)

// ParseBucketURL reads s3://BUCKET/PREFIX. Its error doesn't repeat the URL, into which a user may have put a key.
func ParseBucketURL(url string) (BucketURL, error) {
	url = strings.TrimSuffix(url, "/") + "/"
	parts := urlPattern.FindStringSubmatch(url)
	if parts == nil || len(url) > maxURL+1 || strings.Contains(url, "/./") || strings.Contains(url, "/../") {
		return BucketURL{}, fmt.Errorf("want s3://BUCKET/PREFIX of at most %d bytes, without a query, //, /./ or /../; "+
			"the store's address goes into AWS_ENDPOINT_URL, and its key into AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY", maxURL)
	}
	return BucketURL{Bucket: parts[1], Prefix: parts[2]}, nil
}

// String returns the URL without a slash at its end.
func (u BucketURL) String() string { return strings.TrimSuffix(scheme+u.Bucket+"/"+u.Prefix, "/") }
