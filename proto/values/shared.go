package values

import "os"

// Share puts the bytes of an [Array] or an [Arrow] into a file of this process, and returns a value
// that refers to them. The function place makes that file. Programs use Put of their host or
// client, which calls Share.
func Share(buffer any, place func(data []byte) (*os.File, error)) (Ext, *os.File, error) {
	data, layout, err := layoutOf(buffer)
	if err != nil {
		return Ext{}, nil, final(err)
	}
	file, err := place(data)
	if err != nil {
		return Ext{}, nil, err
	}
	reference, _ := Encode(append([]any{os.Getpid(), file.Fd(), file.Name()}, layout...)) // numbers and texts
	return Ext{Code: codeShared, Data: reference}, file, nil
}

// layoutOf gives a buffer's bytes, and its extension code, dtype and shape.
func layoutOf(buffer any) (data []byte, layout []any, err error) {
	switch b := buffer.(type) {
	case Array:
		_, err := b.check()
		return b.Data, []any{b.Kind.code(), b.DType, b.Shape}, err
	case Arrow:
		return b.IPC, []any{codeArrow, string(b.kind()), []int{}}, nil
	}
	return nil, nil, faultf("a %T is no buffer: give []byte, values.Array or values.Arrow", buffer)
}
