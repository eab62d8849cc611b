package arguments

import (
	"io"
	"os"

	"github.com/snakepit-go/snakepit/internal/output"
	"github.com/snakepit-go/snakepit/internal/userfile"
)

// maxInput bounds what is read from one file or from stdin, in bytes. A host
// refuses larger messages anyway.
const maxInput = 256 << 20

// Inputs reads what arguments refer to.
type Inputs struct {
	stdin io.Reader
	path  func(name string) (string, error) // completes a file's path; nil: it's whole
	used  bool                              // stdin has been read
}

// NewInputs reads stdin where a name is "-". The function path completes the path of a
// file, which may begin with ~.
func NewInputs(stdin io.Reader, path func(name string) (string, error)) *Inputs {
	return &Inputs{stdin: stdin, path: path}
}

// Read returns a file's content; "-" is stdin, which can be read once.
func (in *Inputs) Read(name string) (data []byte, err error) {
	if name == "-" {
		return in.readStdin()
	}
	path := name
	if in.path != nil {
		if path, err = in.path(name); err != nil {
			return nil, err
		}
	}
	f, err := os.Open(path)
	if err != nil {
		return nil, output.AsUsage(err)
	}
	defer func() { _ = f.Close() }() // it was only read
	return ReadBounded(f, name)
}

func (in *Inputs) readStdin() ([]byte, error) {
	if in.used {
		return nil, output.Usagef("stdin is named twice, but only one argument can be read from it")
	}
	in.used = true
	return ReadBounded(in.stdin, "stdin")
}

// ReadText is Read for JSON and other source text, which it decodes with [userfile.Text].
func (in *Inputs) ReadText(name string) ([]byte, error) {
	data, err := in.Read(name)
	if err != nil {
		return nil, err
	}
	text, err := userfile.Text(data)
	if err != nil {
		return nil, output.Usagef("%s: %w", inputName(name), err)
	}
	return text, nil
}

// inputName is an input in a message.
func inputName(name string) string {
	if name == "-" {
		return "stdin"
	}
	return name
}

// ReadBounded reads all of r, unless that's more than a host would take. Errors say name.
func ReadBounded(r io.Reader, name string) ([]byte, error) {
	data, err := io.ReadAll(io.LimitReader(r, maxInput+1))
	if err != nil {
		return nil, output.Usagef("read %s: %w", name, err)
	}
	if len(data) > maxInput {
		return nil, output.Usagef("%s is larger than %d MiB", name, maxInput>>20)
	}
	return data, nil
}
