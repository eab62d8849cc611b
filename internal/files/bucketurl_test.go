package files_test

import (
	"strings"
	"testing"

	"github.com/snakepit-go/snakepit/internal/files"
)

func TestBucketURLHasOneSpelling(t *testing.T) {
	for url, prefix := range map[string]string{"s3://b": "", "s3://b/": "", "s3://b/x": "x/", "s3://b/x/y z/": "x/y z/"} {
		got, err := files.ParseBucketURL(url)
		if err != nil || got != (files.BucketURL{Bucket: "b", Prefix: prefix}) || got.String() != strings.TrimSuffix(url, "/") {
			t.Errorf("%s: got %#v, %v", url, got, err)
		}
	}
	for _, url := range []string{"", "s3://", "s3:///x", "s3://b//x", "s3://b/..", "s3://b/x?y", "s3://id:key@b", "s3://b/" + strings.Repeat("x", 249)} {
		if got, err := files.ParseBucketURL(url); err == nil {
			t.Errorf("%s: got %#v", url, got)
		}
	}
}
