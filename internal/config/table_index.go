package config

import (
	"fmt"
	"iter"
	"slices"
	"strings"

	"github.com/snakepit-go/snakepit/internal/nearest"
)

// table finds knobs by any of their names.
type table struct {
	knobs []Knob
	named map[string]found
}

// found is what a name stands for.
type found struct {
	knob *Knob
	unit Unit // of a bare number
}

func newTable() *table {
	t := &table{knobs: Knobs(), named: map[string]found{}}
	for i := range t.knobs {
		k := &t.knobs[i]
		t.named[k.Name] = found{k, Own}
		for _, a := range k.Aliases {
			t.named[a.Name] = found{k, a.Unit}
		}
	}
	return t
}

// find finds a knob by a name as people write it: Pool-Size is pool_size.
func (t *table) find(name string) (found, bool) {
	f, ok := t.named[name]
	if !ok {
		f, ok = t.named[canonical(name)]
	}
	if part, dotted := strings.CutPrefix(canonical(name), sandboxKnob+"."); dotted {
		f, ok = t.named[sandboxKnob+"_"+part]
	}
	return f, ok
}

// canonical is a key in the form of the table.
func canonical(name string) string { return strings.ToLower(strings.ReplaceAll(name, "-", "_")) }

// isGroup reports whether group: {name: …} stands for group_name.
func (t *table) isGroup(name string) bool {
	if slices.Contains(groups(), name) {
		return true
	}
	for _, g := range gone() {
		if strings.HasPrefix(g.name, name+"_") || g.name == name {
			return true
		}
	}
	return false
}

// removedKnob is a knob that stored bundles may have.
const removedKnob = "sandbox_host_paths"

// unknown returns the message for a name that isn't a knob, with a hint at what may be meant.
func (t *table) unknown(name string, others ...string) string {
	if why := whyGone(canonical(name)); why != "" {
		return why
	}
	if canonical(name) == removedKnob {
		return "the knob sandbox_host_paths is gone: remove it, and let a cell pass a file's content to a host tool instead of its path"
	}
	if k, key, ok := t.element(name); ok {
		return fmt.Sprintf("%s is a map, and set as a whole here: %s: {%s: …}, or as text a JSON object", k.Name, k.Name, clip(key))
	}
	if bare, isVariable := strings.CutPrefix(canonical(name), strings.ToLower(envPrefix)); isVariable && t.isName(bare) {
		return "no knob is called " + clip(name) + ": in a file it's " + bare
	}
	name = strings.TrimSpace(name)
	if canonical(name) == "snakepit" {
		return "no knob is called snakepit: write its knobs at the top, without it"
	}
	if t.isGroup(canonical(name)) {
		return clip(name) + " stands for several knobs: want a map of them, each as `name: value`"
	}
	text := "no knob is called " + clip(name)
	if hint := nearest.Hint(canonical(name), t.names(others)); hint != "" {
		text += ": " + hint
	}
	return text
}

func (t *table) names(others []string) iter.Seq[string] {
	return func(yield func(string) bool) {
		for _, k := range t.knobs {
			if !yield(k.Name) {
				return
			}
		}
		for _, name := range others {
			if !yield(name) {
				return
			}
		}
	}
}

// value returns the knob's default. It ignores errors, because a test reads every default.
func (k Knob) value() any {
	if k.Default == "" && (k.Kind == Text || k.Kind == Choice) {
		return ""
	}
	v, _ := k.Read(k.Default)
	return v
}

// defaults returns the default of every knob.
func (t *table) defaults() Settings {
	var s Settings
	for _, k := range t.knobs {
		k.set(&s, k.value())
	}
	return s
}

// Defaults returns the default of every knob.
func Defaults() Settings { return newTable().defaults() }

// isName reports whether a word may stand at the top of a file.
func (t *table) isName(word string) bool {
	_, isKnob := t.named[word]
	return isKnob || word == poolsKey || t.isGroup(word)
}
