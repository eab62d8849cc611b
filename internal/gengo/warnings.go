package gengo

import (
	"fmt"
	"slices"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/internal/tooltypes"
)

// Warnings names each class that a tool may take for another. Only a struct's fields travel, not its name.
func Warnings(tools []snakepit.Tool) (found []string) {
	for _, t := range tools {
		m, err := newMethod(t)
		if err != nil {
			continue // Write reports it
		}
		seen := map[*tooltypes.Type]bool{nil: true}
		for left := []*tooltypes.Type{m.types.Args, m.types.Input}; len(left) > 0; left = left[1:] {
			if !seen[left[0]] {
				seen[left[0]] = true
				found = append(found, confusions(t.Name, left[0])...)
				left = append(left, left[0].Resolved().Parts()...)
			}
		}
	}
	slices.Sort(found)
	return slices.Compact(found)
}

func confusions(tool string, union *tooltypes.Type) (found []string) {
	const text = "tool %s may take the class %s for %s; give each class a field such as kind: Literal[\"a\"] that callers can set"
	options, _ := union.Options()
	for i, sent := range options {
		j := slices.IndexFunc(options[:i], func(earlier *tooltypes.Type) bool { return covers(earlier, sent) && covers(sent, earlier) })
		if j >= 0 {
			found = append(found, fmt.Sprintf(text, tool, exported(sent.Name), exported(options[j].Name)))
		}
	}
	return found
}

// covers reports whether a struct has each field that another struct always sends.
func covers(t, other *tooltypes.Type) bool {
	return t.Kind == tooltypes.Struct && !slices.ContainsFunc(other.Fields, func(sent tooltypes.Field) bool {
		isSent := sent.Default == tooltypes.Required || constantOf(sent) != ""
		return isSent && !slices.ContainsFunc(t.Fields, func(f tooltypes.Field) bool { return f.Key == sent.Key && overlap(f.Type, sent.Type) })
	})
}

// overlap reports false for two enums without a common value.
func overlap(a, b *tooltypes.Type) bool {
	return a.Kind != tooltypes.Enum || b.Kind != tooltypes.Enum || slices.ContainsFunc(a.Members, func(m tooltypes.Member) bool {
		return slices.ContainsFunc(b.Members, func(o tooltypes.Member) bool { return o.Value == m.Value })
	})
}
