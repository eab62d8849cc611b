package values

import "bytes"

// File is what Python's snakepit.File is as a result.
type File struct {
	Name    string `json:"$file"` // the tool's own text, which needn't be a safe path
	Content []byte `json:"content"`
}

// FileOf decodes a value if it's a File.
func FileOf(data []byte) (f File, ok bool) {
	ok = bytes.HasPrefix(data, []byte("\x82\xa5$file")) && DecodeStrict(data, &f) == nil
	return f, ok
}
