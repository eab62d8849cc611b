package errdefs

import (
	"context"
	"encoding/base64"
	"fmt"
	"strings"
	"unicode/utf8"

	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// wholeErrors is the request metadata by which a gRPC client asks for errors without cuts.
const wholeErrors = "snakepit-whole-errors"

// An error over gRPC is part of the trailers: its text, percent-encoded, and its details as
// base64. Clients refuse trailers above a limit of their own, and then have no error at all.
const (
	// maxTrailer is the limit that suits any client. gRPC's default is 8 KiB, and the other fields need
	// some of that.
	maxTrailer = 7 << 10
	// maxWholeTrailer is for clients that asked for whole errors. It's above all that a Python
	// exception can have.
	maxWholeTrailer = 2 << 20
	// MaxHeaderList is what a client that asks for whole errors must take, as
	// grpc.WithMaxHeaderListSize.
	MaxHeaderList = 2 * maxWholeTrailer
)

// AskForWhole returns a context for requests that want errors without cuts.
func AskForWhole(ctx context.Context) context.Context {
	return metadata.AppendToOutgoingContext(ctx, wholeErrors, "1")
}

// ToStatusFor is ToStatus for the request of a server's ctx, whose client may have asked for whole
// errors.
func ToStatusFor(ctx context.Context, err error) error {
	if len(metadata.ValueFromIncomingContext(ctx, wholeErrors)) > 0 {
		return ToWholeStatus(err)
	}
	return ToStatus(err)
}

// ToWholeStatus is ToStatus for clients that take MaxHeaderList.
func ToWholeStatus(err error) error { return toStatus(err, maxWholeTrailer) }

func toStatus(err error, most int) error {
	if err == nil {
		return nil
	}
	e := Of(err)
	p, text := fit(ToProto(e), e.text(), most)
	st := status.New(codeOf(e), text)
	if d, derr := st.WithDetails(p); derr == nil {
		st = d
	}
	return st.Err()
}

// fit cuts the long texts of an error until its trailers have no more than most bytes. It cuts least
// from the most useful texts, which are the end of the traceback and then the messages.
func fit(whole *snakepitv1.Error, wholeText string, most int) (p *snakepitv1.Error, text string) {
	p, text = whole, wholeText
	for size := most / 2; trailerSize(p, text) > most && size > 0; size = size * 3 / 4 {
		p, _ = proto.Clone(whole).(*snakepitv1.Error)
		text = cutEnd(wholeText, size/4)
		cutError(p, size)
	}
	return p, text
}

// trailerSize is how long text and details are in the trailers.
func trailerSize(p *snakepitv1.Error, text string) int {
	const around = 80 // the fields of google.rpc.Status, and the name of the detail's type
	n := base64.RawStdEncoding.EncodedLen(proto.Size(p) + len(text) + around)
	for i := range len(text) {
		if c := text[i]; c < ' ' || c > '~' || c == '%' {
			n += 2
		}
		n++
	}
	return n
}

func cutError(p *snakepitv1.Error, size int) {
	p.Message, p.Public = cutEnd(p.GetMessage(), size/2), cutEnd(p.GetPublic(), size/2)
	for _, s := range []*string{&p.Reason, &p.Class, &p.Path, &p.Hint} {
		*s = cutEnd(*s, size/8)
	}
	cutFaults(p, size)
	if r := p.GetResponse(); proto.Size(r) > size/2 {
		p.Response = &snakepitv1.ErrorResponse{Status: r.GetStatus(), Detail: cutEnd(r.GetDetail(), size/2)}
	}
	if w := p.GetWhere(); w != nil {
		for _, s := range []*string{&w.Node, &w.Pool, &w.Worker, &w.Session, &w.Tool, &w.Call} {
			*s = cutEnd(*s, size/16)
		}
	}
	if x := p.GetException(); x != nil {
		x.Traceback = cutTraceback(x.GetTraceback(), x.GetMessage(), size)
		x.Type = cutEnd(x.GetType(), size/8)
		x.Message = cutEnd(x.GetMessage(), size/2)
		x.Causes, x.Members = nil, nil
		x.Bases = first(x.GetBases(), size/8)
		x.Notes = first(x.GetNotes(), size/4)
	}
	if d := p.GetDiagnosis(); d != nil {
		const frameBytes = 256 // one frame is kept for each frameBytes of size
		d.Log = nil
		d.Stack = d.GetStack()[max(len(d.GetStack())-size/frameBytes, 0):]
	}
	if x := p.GetExit(); x != nil {
		x.Signal = cutEnd(x.GetSignal(), size/16)
		x.Stderr = strings.Split(cutStart(strings.Join(x.GetStderr(), "\n"), size/2), "\n")
	}
}

// cutTraceback keeps the end of a traceback. The exception's message stands there too, and is cut
// so that the last frames are kept.
func cutTraceback(text, message string, size int) string {
	const enough = 64 // the message may have been cut already
	at := strings.LastIndex(text, ": "+message[:min(len(message), enough)])
	if len(text) > size && at >= 0 {
		text = text[:at] + cutEnd(text[at:], size/8)
	}
	return cutStart(text, size)
}

// first returns as many of the first texts as fit into size bytes together. It cuts the first text that
// doesn't fit, and drops the rest.
func first(texts []string, size int) []string {
	for i, text := range texts {
		size -= len(text) + 2 // the message has two more bytes for each text
		if size < 0 {
			return append(texts[:i:i], cutEnd(text, max(size+len(text), 0)))
		}
	}
	return texts
}

// cutEnd keeps the beginning of a text, and says how much is missing.
func cutEnd(text string, size int) string {
	if len(text) <= size {
		return text
	}
	for size > 0 && !utf8.RuneStart(text[size]) {
		size--
	}
	return text[:size] + fmt.Sprintf("… (%d bytes cut)", len(text)-size)
}

// cutStart keeps the end of a text from the beginning of a line, and says how much is missing.
func cutStart(text string, size int) string {
	if len(text) <= size {
		return text
	}
	at := len(text) - size
	if line := strings.IndexByte(text[at:], '\n'); line >= 0 && line < size/2 {
		at += line + 1
	}
	for at < len(text) && !utf8.RuneStart(text[at]) {
		at++
	}
	return fmt.Sprintf("(%d bytes cut) …\n", at) + text[at:]
}
