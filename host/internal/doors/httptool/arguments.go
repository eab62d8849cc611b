package httptool

import (
	"bufio"
	"cmp"
	"encoding/json"
	"errors"
	"io"
	"maps"
	"mime"
	"net/http"
	"net/url"
	"os"
	"regexp"
	"slices"
	"strings"

	"github.com/snakepit-go/snakepit/host/internal/doors/web"
	"github.com/snakepit-go/snakepit/internal/media"
	"github.com/snakepit-go/snakepit/internal/names"
	"github.com/snakepit-go/snakepit/internal/tooltypes"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	"github.com/snakepit-go/snakepit/proto/values"
)

const (
	// maxHeld bounds what is held in memory: all arguments, or one chunk. No pool takes more.
	maxHeld = 256 << 20
	// unnamed is the name of a file that has come without one.
	unnamed = "upload"

	typeJSON       = "application/json"
	typeURLEncoded = "application/x-www-form-urlencoded"
)

// Arguments collects the arguments of one call. It must be closed.
type Arguments struct {
	// Chunks is set by ReadBody if the tool takes chunks.
	Chunks Chunks
	// WholeFirst makes ReadBody put the tool's stream on the disk, so that the body has ended when the tool begins.
	WholeFirst bool

	tool   *Tool
	fields map[string][]field
	held   int
	spool  *os.File // nil: the upload isn't on the disk
}

// FromQuery begins with the arguments of a query.
func FromQuery(t *Tool, query url.Values) *Arguments {
	a := &Arguments{tool: t, fields: map[string][]field{}}
	for name, texts := range query {
		for _, text := range texts {
			a.fields[name] = append(a.fields[name], field{content: []byte(text), inQuery: true})
		}
	}
	return a
}

// ReadBody adds the arguments of a form or a raw body. It leaves what Chunks will read.
func (a *Arguments) ReadBody(h http.Header, body io.Reader) error {
	mediaType, params, err := mime.ParseMediaType(h.Get("Content-Type"))
	if err != nil && h.Get("Content-Type") != "" {
		return web.Refusal(http.StatusBadRequest, "the Content-Type is malformed: %v", err)
	}
	if mediaType == "multipart/form-data" {
		return a.readForm(body, params["boundary"])
	}
	in := bufio.NewReader(body)
	disposition, err := dispositionOf(h.Get("Content-Disposition"))
	if err != nil {
		return err
	}
	if err := a.checkRaw(mediaType, disposition["filename"], in); err != nil {
		return err
	}
	file := source{Reader: in, mediaType: mediaType, charset: params["charset"], fileName: cmp.Or(media.BaseName(disposition["filename"]), unnamed)}
	if a.tool.InputStream == "" {
		return a.add(a.tool.RawParameter(), file)
	}
	if a.WholeFirst {
		file, err = a.putOnDisk(file)
		if err != nil {
			return err
		}
	}
	a.Chunks, err = chunksOf(a.tool.Signature.Input, file)
	return err
}

// Payload encodes the arguments.
func (a *Arguments) Payload() ([]byte, error) {
	all := map[string]any{}
	var faults []errdefs.Fault
	for _, name := range slices.Sorted(maps.Keys(a.fields)) {
		t, _ := a.tool.typeOf(name)
		if a.isLeftBlank(name) {
			continue
		}
		value, err := valueOfAll(t, a.fields[name])
		if refusal, ok := errors.AsType[*errdefs.Error](err); ok {
			return nil, refusal
		}
		if err != nil {
			faults = append(faults, errdefs.Fault{Path: "$." + names.Cut(name), Detail: err.Error()})
		}
		all[name] = value
	}
	if len(faults) > 0 {
		return nil, refusalOf(faults)
	}
	a.fields = nil // frees the files while the tool runs
	payload, err := values.Encode(all)
	if err != nil {
		return nil, web.Refusal(http.StatusBadRequest, "the arguments: %.300v", err)
	}
	return payload, nil
}

// refusalOf lists the arguments that can't be read. No worker has checked the others, so there may be more faults.
func refusalOf(faults []errdefs.Fault) error {
	const most = 50
	first := faults[0]
	e := errdefs.New(errdefs.InvalidArguments, "the argument %q: %s", strings.TrimPrefix(first.Path, "$."), first.Detail)
	e.Path = first.Path
	e.Faults = &errdefs.Faults{List: faults[:min(len(faults), most)], More: true}
	return e
}

// isLeftBlank reports whether an optional parameter has one empty text, which means nothing for its type.
func (a *Arguments) isLeftBlank(name string) bool {
	fields := a.fields[name]
	if len(fields) != 1 || len(fields[0].content) > 0 || fields[0].fileName != "" || fields[0].inQuery {
		return false
	}
	return slices.ContainsFunc(a.tool.Signature.Args.Fields, func(f tooltypes.Field) bool {
		_, nullable := f.Type.Options()
		if f.Key != name || f.Default == tooltypes.Required || nullable || has(f.Type, kindBytes) {
			return false
		}
		return fields[0].isNoFile(f.Type) || !has(f.Type, tooltypes.Str, tooltypes.Any, tooltypes.List, tooltypes.Enum)
	})
}

// Close removes what was put on the disk.
func (a *Arguments) Close() {
	if a.spool != nil {
		_ = a.spool.Close()           // its content isn't needed any more
		_ = os.Remove(a.spool.Name()) // for systems that can't remove an open file
	}
}

// checkRaw refuses a raw body that the tool has no place for, or that was meant as the arguments. A body
// with a file's name is a file, whatever it has.
func (a *Arguments) checkRaw(mediaType, fileName string, in *bufio.Reader) error {
	if _, err := in.Peek(1); err != nil && !errors.Is(err, io.EOF) {
		return err
	}
	head, _ := in.Peek(in.Buffered()) // can't fail
	t := a.tool
	isDefaultType := mediaType == "" || mediaType == typeURLEncoded
	mayBeArguments := isDefaultType || mediaType == "text/plain" || mediaType == "text/json" || strings.HasSuffix(mediaType, "+json")
	isLikeArguments := fileName == "" && mayBeArguments && a.looksLikeArguments(head)
	isMistaken := (isDefaultType && len(head) == 0 && fileName == "") || isLikeArguments || strings.HasPrefix(mediaType, "multipart/")
	var e *errdefs.Error
	switch {
	case t.InputStream != "" && (isMistaken || (mediaType == typeJSON && !isListOfChunks(t, head))):
		e = web.Refusal(http.StatusUnsupportedMediaType, "tool %s takes the body as its stream %s, and its other arguments in the query; "+
			"a body like this with the Content-Type %.60q may be meant as arguments", t.Name, t.InputStream, mediaType)
		e.Hint = "send the Content-Type application/octet-stream for a file or lines, or application/x-ndjson for values"
	case t.InputStream == "" && isLikeArguments && t.RawParameter() != "" && mediaType != typeURLEncoded:
		e = web.Refusal(http.StatusUnsupportedMediaType, "the body names a parameter of tool %s, so it may be meant as arguments and not as the file", t.Name)
		e.Hint = "send arguments as application/json, with curl by --json; send a file as application/octet-stream, or with a filename in Content-Disposition"
	case t.InputStream == "" && (isMistaken || t.RawParameter() == ""):
		e = web.Refusal(http.StatusUnsupportedMediaType, "the arguments must have the Content-Type %s or multipart/form-data", typeJSON)
		e.Hint = "with curl, use --json or -F instead of -d; a tool with one File or bytes also takes a raw body as application/octet-stream; JSON has bytes as base64"
	default:
		return nil
	}
	return e
}

var (
	nameInJSON = regexp.MustCompile(`[{,]\s*["']?([\w.-]+)["']?\s*:|^\{\s*\}$`)
	formStart  = regexp.MustCompile(`^[\w.-]+=.*`)
	nameInForm = regexp.MustCompile(`(?:^|&)([\w.-]+)=`)
)

// looksLikeArguments reports whether a body begins like JSON or a form with one of the tool's parameters.
// Clients give such a body a default type if its sender has forgotten the header.
func (a *Arguments) looksLikeArguments(head []byte) bool {
	text := strings.ToValidUTF8(strings.ReplaceAll(string(head), "\x00", ""), "") // enough to read UTF-16
	text = strings.Trim(text, "\ufeff' \t\r\n")
	if first, _, isSeveral := strings.Cut(text, "\n{"); isSeveral && json.Valid([]byte(first)) { // lines of JSON
		return false
	}
	pattern := nameInJSON
	if !strings.HasPrefix(text, "{") {
		pattern = nameInForm
		text = formStart.FindString(text)
	}
	return slices.ContainsFunc(pattern.FindAllStringSubmatch(text, -1), func(found []string) bool {
		_, isDeclared := a.tool.typeOf(found[1])
		return isDeclared || found[1] == "" || found[1] == a.tool.InputStream
	})
}

// source is a raw body, or a part of a form.
type source struct {
	io.Reader

	mediaType, charset string
	fileName           string // empty: it isn't a file
	isPart             bool   // it's in a form, whose reader gives only a few KiB at a time
}

func (a *Arguments) add(name string, from source) error {
	f, err := from.hold(maxHeld - a.held)
	if err != nil {
		return err
	}
	a.held += len(f.content)
	a.fields[name] = append(a.fields[name], f)
	return nil
}

// hold reads the source into memory.
func (s source) hold(most int) (field, error) {
	content, err := io.ReadAll(io.LimitReader(s, int64(most)+1))
	if len(content) > most {
		err = errTooLarge()
	}
	return field{content: content, fileName: s.fileName, charset: s.charset, isJSON: s.mediaType == typeJSON}, err
}

func errTooLarge() error {
	e := errdefs.New(errdefs.PayloadTooLarge, "the arguments or a chunk have more than %d MiB", maxHeld>>20)
	e.Hint = "a parameter of the type Input[bytes] takes a file of any size"
	return e
}
