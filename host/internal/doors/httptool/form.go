package httptool

import (
	"bufio"
	"cmp"
	"errors"
	"io"
	"io/fs"
	"mime"
	"mime/multipart"
	"net/http"
	"os"
	"slices"
	"strings"

	"github.com/snakepit-go/snakepit/host/internal/doors/web"
	"github.com/snakepit-go/snakepit/internal/media"
	"github.com/snakepit-go/snakepit/internal/names"
	"github.com/snakepit-go/snakepit/internal/tooltypes"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

const (
	maxParts = 10_000
	// maxHeaders bounds the bytes in the headers of all parts, since their names stay in memory.
	maxHeaders = 16 << 20
)

// form reads the parts of multipart/form-data.
type form struct {
	body    io.Reader
	parts   *multipart.Reader
	count   int
	headers int // bytes so far
}

func (a *Arguments) readForm(body io.Reader, boundary string) error {
	if boundary == "" {
		e := web.Refusal(http.StatusBadRequest, "the Content-Type multipart/form-data has no boundary")
		e.Hint = "leave that header to the client, which knows the boundary"
		return e
	}
	// Package multipart takes an end inside a part's headers for the form's end, so it gets no io.EOF.
	f := &form{body: body, parts: multipart.NewReader(io.MultiReader(body, strings.NewReader("\r\n"), cutOff{}), boundary)}
	var spooled []source
	for {
		name, part, err := f.next()
		switch {
		case errors.Is(err, io.EOF):
			return a.streamSpooled(spooled)
		case err != nil:
		case name != a.tool.InputStream:
			err = a.addPart(name, part)
		case len(spooled) == 0 && a.isComplete() && !a.WholeFirst:
			return a.stream(part, func() (source, error) { return f.nextOf(name) })
		default:
			part, err = a.putOnDisk(part)
			spooled = append(spooled, part)
		}
		if err != nil {
			return err
		}
	}
}

func (a *Arguments) addPart(name string, part source) error {
	_, isDeclared := a.tool.typeOf(name)
	if !isDeclared && part.fileName != "" && a.tool.InputStream != "" { // it may be too large to hold
		return errdefs.New(errdefs.InvalidArguments, "the form has a file in the part %q, and the tool reads the part %q", names.Cut(name), a.tool.InputStream)
	}
	return a.add(name, part)
}

// isComplete reports whether every parameter has its argument. Until then the tool can't start, since a
// form may have its fields after its file.
func (a *Arguments) isComplete() bool {
	args := a.tool.Signature.Args
	return args.Rest == nil && !slices.ContainsFunc(args.Fields, func(f tooltypes.Field) bool { return a.fields[f.Key] == nil })
}

// putOnDisk copies a part to a temporary file that has no name, and returns the copy.
func (a *Arguments) putOnDisk(part source) (_ source, err error) {
	if a.spool == nil {
		a.spool, err = os.CreateTemp("", "snakepit-upload")
		if err != nil {
			return part, diskError(err)
		}
		_ = os.Remove(a.spool.Name()) // Close tries again
	}
	start, err := a.spool.Seek(0, io.SeekEnd)
	if err != nil {
		return part, diskError(err)
	}
	size, err := io.Copy(a.spool, part)
	part.Reader = io.NewSectionReader(a.spool, start, size)
	return part, diskError(err)
}

// diskError explains an error of the temporary file, and returns any other error as it is.
func diskError(err error) error {
	ofFile, ok := errors.AsType[*fs.PathError](err)
	if !ok {
		return err
	}
	e := errdefs.New(errdefs.DiskFull, "the host can't keep the upload in its temporary folder: %v", ofFile.Err)
	e.Hint = "a raw body needs no disk, unless it comes through a proxy and its answer is a stream"
	return e
}

func (a *Arguments) streamSpooled(parts []source) error {
	if a.tool.InputStream == "" {
		return nil
	}
	if len(parts) == 0 {
		return errdefs.New(errdefs.InvalidArguments, "the form has no part %q, which the tool reads as its stream", a.tool.InputStream)
	}
	return a.stream(parts[0], func() (source, error) {
		parts = parts[1:]
		if len(parts) == 0 {
			return source{}, io.EOF
		}
		return parts[0], nil
	})
}

// stream sets Chunks to the chunks of a part, and of the further parts that next gives.
func (a *Arguments) stream(first source, next func() (source, error)) error {
	t := a.tool.Signature.Input
	present, err := chunksOf(t, first)
	a.Chunks = func() ([]byte, error) {
		for {
			chunk, err := present()
			if !errors.Is(err, io.EOF) {
				return chunk, err
			}
			part, err := next()
			if err != nil {
				return nil, err
			}
			if has(t, kindBytes, tooltypes.Any) {
				return nil, errdefs.New(errdefs.InvalidArguments, "the form has several parts %q, and the tool reads one file; an Input[File] takes several", a.tool.InputStream)
			}
			present, err = chunksOf(t, part)
			if err != nil {
				return nil, err
			}
		}
	}
	return err
}

// nextOf is next for the time in which the tool runs, when only the parts of its stream may follow.
func (f *form) nextOf(stream string) (source, error) {
	name, part, err := f.next()
	if err == nil && name != stream {
		err = errdefs.New(errdefs.InvalidArguments, "the form has a part %q after the tool has got all its arguments", names.Cut(name))
	}
	return part, err
}

// next returns the next part, or io.EOF after a whole form.
func (f *form) next() (name string, _ source, _ error) {
	for ; f.count <= maxParts; f.count++ {
		part, err := f.parts.NextPart()
		if errors.Is(err, io.EOF) {
			_, err = io.Copy(io.Discard, f.body) // gzip has its checksum at the end
			return "", source{}, cmp.Or(err, io.EOF)
		}
		if err != nil {
			return "", source{}, formError(err)
		}
		if len(part.Header) == 0 {
			return "", source{}, web.Refusal(http.StatusBadRequest, "the form ends before its closing boundary, or has a part without headers")
		}
		if err := f.countHeaders(part); err != nil {
			return "", source{}, err
		}
		disposition, err := dispositionOf(part.Header.Get("Content-Disposition"))
		if err != nil {
			return "", source{}, err
		}
		from, err := sourceOf(part, disposition)
		if from.Reader != nil || err != nil {
			f.count++
			return disposition["name"], from, err
		}
	}
	return "", source{}, errdefs.New(errdefs.PayloadTooLarge, "the form has more than %d parts", maxParts)
}

func (f *form) countHeaders(part *multipart.Part) error {
	for name, lines := range part.Header {
		for _, line := range lines {
			f.headers += len(name) + len(line)
		}
	}
	if f.headers > maxHeaders {
		return errdefs.New(errdefs.PayloadTooLarge, "the names and headers of the form's parts have more than %d MiB", maxHeaders>>20)
	}
	return nil
}

// sourceOf returns no reader for what a browser sends if no file was chosen.
func sourceOf(part *multipart.Part, disposition map[string]string) (source, error) {
	if disposition["name"] == "" || strings.EqualFold(part.Header.Get("Content-Transfer-Encoding"), "base64") {
		return source{}, web.Refusal(http.StatusBadRequest, "a part of the form has no readable name in its Content-Disposition, or is in base64")
	}
	mediaType, params, _ := mime.ParseMediaType(part.Header.Get("Content-Type")) // it's optional
	in := bufio.NewReader(partReader{part})
	from := source{Reader: in, mediaType: mediaType, charset: params["charset"], isPart: true}
	fileName, isFile := disposition["filename"]
	if isFile || mediaType == media.UnknownType {
		fileName = strings.ReplaceAll(fileName, "%22", `"`) // as HTML's forms write it
		from.fileName = cmp.Or(media.BaseName(fileName), unnamed)
	}
	if _, err := in.Peek(1); errors.Is(err, io.EOF) && isFile && fileName == "" {
		return source{}, nil
	}
	return from, nil
}

type partReader struct{ part *multipart.Part }

func (r partReader) Read(p []byte) (int, error) {
	n, err := r.part.Read(p)
	if err != nil && !errors.Is(err, io.EOF) {
		err = formError(err)
	}
	return n, err
}

func formError(err error) error {
	if refusal, ok := errors.AsType[*errdefs.Error](err); ok {
		return refusal
	}
	return web.Refusal(http.StatusBadRequest, "the form is malformed: %.200v", err)
}

type cutOff struct{}

func (cutOff) Read([]byte) (int, error) {
	return 0, web.Refusal(http.StatusBadRequest, "the form ends before its closing boundary, or has another boundary than its Content-Type")
}
