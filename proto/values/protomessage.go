package values

import (
	"slices"
	"strings"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
)

// message writes a protobuf message as protojson does, with the names of the .proto
// file. It's not text, so that ints of 64 bits stay ints, enums numbers, and bytes bytes;
// protojson reads those, too.
func (e *encoder) message(m proto.Message) error {
	v, err := messageValue(m.ProtoReflect(), e.depth)
	if err != nil {
		return err
	}
	return e.encode(v)
}

func messageValue(m protoreflect.Message, depth int) (any, error) {
	name := m.Descriptor().FullName()
	switch {
	case !m.IsValid():
		return nil, nil
	case depth >= MaxDepth:
		return nil, faultf("nested deeper than %d, or in itself", MaxDepth)
	case isWrapper(m.Descriptor()):
		value := m.Descriptor().Fields().Get(0)
		return fieldValue(value, m.Get(value), depth)
	case name.Parent() == "google.protobuf":
		text, err := protojson.Marshal(m.Interface())
		if err != nil {
			return nil, faultf("%s: %v", name, err)
		}
		return plainJSON(text), nil
	}
	out := Map{}
	fields := m.Descriptor().Fields()
	for i := range fields.Len() {
		f := fields.Get(i)
		if !m.Has(f) {
			continue
		}
		v, err := fieldValue(f, m.Get(f), depth+1)
		if err != nil {
			return nil, within(err, string(f.Name()))
		}
		out = append(out, Entry{string(f.Name()), v})
	}
	return out, nil
}

// isWrapper reports whether a message is a StringValue or its like: it stands for its
// value.
func isWrapper(d protoreflect.MessageDescriptor) bool {
	return d.ParentFile().Path() == "google/protobuf/wrappers.proto" && strings.HasSuffix(string(d.Name()), "Value")
}

func fieldValue(f protoreflect.FieldDescriptor, v protoreflect.Value, depth int) (any, error) {
	switch {
	case f.IsList():
		out := make([]any, v.List().Len())
		for i := range out {
			item, err := singular(f, v.List().Get(i), depth)
			if err != nil {
				return nil, atIndex(err, i)
			}
			out[i] = item
		}
		return out, nil
	case f.IsMap():
		return mapValue(f, v.Map(), depth)
	}
	return singular(f, v, depth)
}

func mapValue(f protoreflect.FieldDescriptor, m protoreflect.Map, depth int) (out Map, err error) {
	out = Map{}
	m.Range(func(k protoreflect.MapKey, v protoreflect.Value) bool {
		entry := Entry{Key: k.Interface()}
		entry.Value, err = singular(f.MapValue(), v, depth)
		out = append(out, entry)
		err = within(err, k.String())
		return err == nil
	})
	slices.SortFunc(out, func(a, b Entry) int { return strings.Compare(keyText(a.Key), keyText(b.Key)) })
	return out, err
}

func singular(f protoreflect.FieldDescriptor, v protoreflect.Value, depth int) (any, error) {
	switch f.Kind() { //nolint:exhaustive // the others are Go's own types
	case protoreflect.MessageKind, protoreflect.GroupKind:
		return messageValue(v.Message(), depth)
	case protoreflect.EnumKind:
		return int64(v.Enum()), nil
	}
	return v.Interface(), nil
}
