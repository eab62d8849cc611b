package cli

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/snakepit-go/snakepit/internal/config"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// helpWidth is where the explanations of knobs and errors are wrapped.
const helpWidth = 100

// termHelp explains the knob or the reason that a word names, or both: queue_timeout is both.
// It's empty for any other word.
func termHelp(word string) string {
	name := termName(word)
	var parts []string
	if knob, err := config.Canonical(name); err == nil {
		knobs := config.Knobs()
		parts = append(parts, knobHelp(knobs[slices.IndexFunc(knobs, func(k config.Knob) bool { return k.Name == knob })]))
	}
	if reason := errdefs.Reason(name); slices.Contains(errdefs.Reasons(), reason) {
		parts = append(parts, reasonHelp(reason))
	}
	return strings.Join(parts, "\n")
}

// termName takes a word as it stands in a variable's name, or at the start of an error.
func termName(word string) string {
	name := strings.ReplaceAll(strings.ToLower(word), "-", "_")
	return strings.TrimSuffix(strings.TrimPrefix(name, "snakepit_"), ":")
}

// terms yields the names of all knobs and reasons.
func terms(yield func(string) bool) {
	for _, k := range config.Knobs() {
		if !yield(k.Name) {
			return
		}
	}
	for _, reason := range errdefs.Reasons() {
		if !yield(string(reason)) {
			return
		}
	}
}

func knobHelp(k config.Knob) string {
	applies := map[config.Effect]string{
		config.Live:      "at once, with snakepit reload --config",
		config.ByWorkers: "to new workers, which snakepit reload --config starts",
		config.ByRestart: "after a restart, or snakepit upgrade",
	}
	return fmt.Sprintf(`The knob %[1]s, of the %[2]s:

%[3]s
  Type:               %[4]s
  Default:            %[5]s
  Values:             %[6]s
  A change applies:   %[7]s

Set it in the configuration file, with --set %[1]s=VALUE,
or with the variable SNAKEPIT_%[8]s.
`, k.Name, k.Scope, wrapped(k.Text), k.Kind, cmp.Or(k.Default, "empty"), k.Range(), applies[k.Effect], strings.ToUpper(k.Name))
}

func reasonHelp(reason errdefs.Reason) string {
	err, a := &errdefs.Error{Reason: reason}, reasonAdvice()[reason]
	return fmt.Sprintf("The error %s, of the class %s:\n\n%s\nWhat to do:\n\n%s", reason, errdefs.ClassOf(err), wrapped(a.when), wrapped(a.remedy))
}

// wrapped indents a paragraph, and breaks its lines between words.
func wrapped(paragraph string) string {
	text, line := "", " "
	for word := range strings.FieldsSeq(paragraph) {
		if len(line)+len(word) >= helpWidth {
			text += line + "\n"
			line = " "
		}
		line += " " + word
	}
	return text + line + "\n"
}
