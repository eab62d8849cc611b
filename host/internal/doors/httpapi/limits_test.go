package httpapi_test

import (
	"compress/gzip"
	"io"
	"strings"
	"testing"

	"github.com/snakepit-go/snakepit/internal/access"
	"github.com/snakepit-go/snakepit/internal/slow"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

func packed(text string) string {
	var out strings.Builder
	w := gzip.NewWriter(&out)
	_, _ = io.WriteString(w, text)
	_ = w.Close()
	return out.String()
}

func TestWhatIsHeldInMemoryIsBoundedWhateverTheTokenAllows(t *testing.T) {
	slow.LeanBuild(t)
	t.Parallel()
	d := openDoor(t, newHost(t, "ml"), access.Token{Name: "shop", Role: access.Call, MaxBody: 2 << 30})
	mebibyte := packed(strings.Repeat(" ", 1<<20))
	padded := func(mebibytes int) string { return packed("{}") + strings.Repeat(mebibyte, mebibytes) }
	d.call("echo", padded(17), "Content-Encoding", "gzip").want(t, "null\n")
	d.call("echo", padded(343), "Content-Encoding", "gzip").wantProblem(t, 413, errdefs.PayloadTooLarge)
	d.send("shop", "POST /v1/tickets", padded(17), "Content-Encoding", "gzip").wantProblem(t, 413, errdefs.PayloadTooLarge)
	d.send("shop", "POST /unknown", padded(343), "Content-Encoding", "gzip").wantProblem(t, 404, errdefs.InvalidArguments)

	part := packed("--B\r\nContent-Disposition: form-data; name=" + strings.Repeat("a", 1<<20) + "\r\n\r\n\r\n")
	form := strings.Repeat(part, 17) + packed("--B--")
	d.call("echo", form, "Content-Encoding", "gzip", "Content-Type", "multipart/form-data; boundary=B").wantProblem(t, 413, errdefs.PayloadTooLarge)
}
