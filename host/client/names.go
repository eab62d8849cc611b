package client

import (
	"unicode/utf8"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/snakepit-go/snakepit/internal/names"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// refusal is what the host would say to a request that can't be sent to it, because a
// name in it isn't UTF-8. It returns nil if all names are valid.
func refusal(request any) error {
	m, ok := request.(proto.Message)
	if !ok {
		return nil
	}
	var found *errdefs.Error
	check := func(field protoreflect.FieldDescriptor, text string) bool {
		if !utf8.ValidString(text) {
			found = refuse(string(field.Name()), text)
		}
		return found == nil
	}
	eachText(m.ProtoReflect(), check)
	if found == nil {
		return nil
	}
	return found
}

// eachText calls f with each text of a message until it returns false. A map's keys and values
// count as the map's.
func eachText(m protoreflect.Message, f func(protoreflect.FieldDescriptor, string) bool) bool {
	going := true
	m.Range(func(field protoreflect.FieldDescriptor, v protoreflect.Value) bool {
		switch {
		case field.IsMap():
			v.Map().Range(func(key protoreflect.MapKey, v protoreflect.Value) bool {
				going = f(field, key.String()) && (field.MapValue().Kind() != protoreflect.StringKind || f(field, v.String()))
				return going
			})
		case field.IsList():
			for i := 0; going && field.Kind() == protoreflect.StringKind && i < v.List().Len(); i++ {
				going = f(field, v.List().Get(i).String())
			}
		case field.Kind() == protoreflect.StringKind:
			going = f(field, v.String())
		case field.Kind() == protoreflect.MessageKind:
			going = eachText(v.Message(), f)
		}
		return going
	})
	return going
}

func refuse(field, text string) *errdefs.Error {
	switch field {
	case "tool", "name":
		return names.CheckTool(text)
	case "session", "caller", "worker":
		return names.CheckID(field, text)
	case "pool":
		return errdefs.New(errdefs.PoolNotFound, "no pool %q", names.Cut(text))
	case "metadata":
		return names.CheckMetadata(map[string]string{text: ""})
	}
	return errdefs.New(errdefs.InvalidArguments, "%s %q isn't UTF-8", field, names.Cut(text))
}
