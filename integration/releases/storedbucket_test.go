//go:build integration && unix

package releases_test

import (
	"context"
	"net"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/snakepit-go/snakepit/integration/program"
)

// bucketOpens lets a release back up deployed code, and a large and a small memory, to a bucket. The working
// tree's program must restore all from there, write the next backup, and restore a session from that.
func bucketOpens(t *testing.T, old, today version) {
	t.Helper()
	const bucket = "s3://vault/shop"
	old.env = startBucket(t, old.dir)
	today.env = old.env
	folder := filepath.Join(old.dir, "app")
	copyFile(t, os.DirFS("testdata"), "diary.py", folder)
	copyFile(t, os.DirFS("testdata"), "tally.py", folder)
	const config = "session_durability: sync\npools: {diary: {adapter: diary.py}, tally: {adapter: tally.py}}\n"
	if err := os.WriteFile(filepath.Join(folder, "snakepit.yaml"), []byte(config), 0o600); err != nil {
		t.Fatal(err)
	}
	call := func(v version, data, pool string, args ...string) string {
		return v.must(t, data, append([]string{"call", "--pool", pool, "--session", pool}, args...)...)
	}
	h := old.serve(t, "lost")
	old.must(t, "lost", "deploy", folder)
	written := map[string]string{}
	for _, pool := range []string{"diary", "tally"} {
		call(old, "lost", pool, "write", "word=tea")
		written[pool] = call(old, "lost", pool, "read")
	}
	old.must(t, "lost", "cluster", "backup", bucket)
	h.end(syscall.SIGKILL)
	if err := os.RemoveAll(folder); err != nil {
		t.Fatal(err)
	}

	today.must(t, "restored", "cluster", "restore", bucket)
	h = today.serve(t, "restored")
	for pool, want := range written {
		if got := call(today, "restored", pool, "read"); got != want || !strings.Contains(got, "'tea'") {
			t.Errorf("session %s had\n%s\nand has\n%s", pool, want, got)
		}
	}
	call(today, "restored", "diary", "write", "word=cake")
	today.must(t, "restored", "cluster", "backup", bucket)
	today.must(t, "restored", "sessions", "close", "diary")
	today.must(t, "restored", "sessions", "restore", bucket, "diary")
	if got := call(today, "restored", "diary", "write", "word=milk"); got != "3" {
		t.Errorf("after the next backup the session has %s entries, want 3", got)
	}
	h.stop(t)
}

// startBucket runs rclone on loopback with the bucket vault. The variables lead to no other store or credentials.
func startBucket(t *testing.T, dir string) (variables []string) {
	t.Helper()
	rclone := filepath.Join(program.Root(t), ".bin", "rclone")
	if _, err := os.Stat(rclone); err != nil {
		t.Skip("`make test-releases` installs rclone, with micromamba")
	}
	if err := os.MkdirAll(filepath.Join(dir, "s3", "vault"), 0o700); err != nil {
		t.Fatal(err)
	}
	const key, secret = "TESTKEYID0123456789", "test-secret-0123456789"
	address := program.FreeAddress(t)
	server := command(context.WithoutCancel(t.Context()), dir, rclone, "serve", "s3", "s3", "--addr", address, "--auth-key", key+","+secret)
	server.Env = []string{"HOME=" + dir}
	if err := server.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = server.Process.Kill() // it may have ended
		_ = server.Wait()
	})
	eventually(t, "rclone listens", func() bool {
		conn, err := net.Dial("tcp", address)
		return err == nil && conn.Close() == nil
	})
	return []string{
		"AWS_ENDPOINT_URL=http://" + address, "AWS_ENDPOINT_URL_S3=http://" + address, "AWS_ACCESS_KEY_ID=" + key, "AWS_SECRET_ACCESS_KEY=" + secret,
		"AWS_EC2_METADATA_DISABLED=true", "AWS_CONFIG_FILE=" + os.DevNull, "AWS_SHARED_CREDENTIALS_FILE=" + os.DevNull,
	}
}
