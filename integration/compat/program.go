package main

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/snakepit-go/snakepit/internal/sockets"
)

// description is each command, flag, knob, route and so on of the program, with what it means.
type description map[string]string

// compareProgram compares the program at root with the release's.
func compareProgram(ctx context.Context, root string, old baseline) ([]fault, error) {
	later, err := describeProgram(ctx, root, root, old.program)
	if err != nil {
		return nil, err
	}
	return lost(old.program, later), nil
}

// describeProgram lets the program of a tree describe itself. The program also tries the values
// of knobs in the earlier description.
func describeProgram(ctx context.Context, root, tree string, earlier description) (description, error) {
	const belowRuntimeDir = 70 // bytes of a worker's socket
	scratch, err := sockets.MkdirTemp("compat-", belowRuntimeDir)
	if err != nil {
		return nil, err
	}
	defer func() { _ = os.RemoveAll(scratch) }()
	program, err := buildDescriber(ctx, tree, scratch)
	if err != nil {
		return nil, fmt.Errorf("build the program with the files of integration/compat/testdata: %w", err)
	}
	asked := filepath.Join(scratch, "earlier.json")
	if err := write(asked, earlier); err != nil {
		return nil, err
	}
	out, err := output(ctx, scratch, program, "describe-itself", asked)
	if err != nil {
		return nil, err
	}
	var d description
	if err := json.Unmarshal(out, &d); err != nil {
		return nil, fmt.Errorf("read how the program describes itself: %w", err)
	}
	return d, describeHTTP(ctx, d, hostSetup{program: program, dir: scratch, python: interpreter(root), sdk: filepath.Join(tree, "python", "src")})
}

// buildDescriber builds the program of a tree into scratch, and returns its path. An overlay adds
// the command describe-itself, so the tree stays as it is.
func buildDescriber(ctx context.Context, tree, scratch string) (string, error) {
	added := map[string]string{}
	inTree := layoutOf(tree)
	for name, dir := range map[string]string{"describe.go": "cmd/internal/cli", "describemore.go": "cmd/internal/cli", "describedoors.go": "host/assembly"} {
		text, err := extractors.ReadFile("testdata/" + name)
		if err != nil {
			return "", err
		}
		file := filepath.Join(scratch, name)
		added[filepath.Join(tree, inTree.Replace(dir), name)] = file
		if err := os.WriteFile(file, []byte(inTree.Replace(string(text))), 0o600); err != nil {
			return "", err
		}
	}
	overlay, program := filepath.Join(scratch, "overlay.json"), filepath.Join(scratch, "program")
	if err := write(overlay, map[string]any{"Replace": added}); err != nil {
		return "", err
	}
	// Without symbols the link is faster.
	_, err := output(ctx, tree, "go", "build", "-buildvcs=false", "-ldflags=-s -w", "-overlay", overlay, "-o", program, "./cmd/host")
	return program, err
}

// layoutOf turns today's paths of packages into those of a tree.
func layoutOf(tree string) *strings.Replacer {
	if _, err := os.Stat(filepath.Join(tree, "host", "assembly")); err == nil {
		return strings.NewReplacer()
	}
	return strings.NewReplacer(
		"cmd/internal/cli", "cmd/host/cli", "internal/output", "cmd/host/output", "internal/config", "host/config",
		"host/assembly/internal/", "host/", "host/internal/doors/", "host/", "host/assembly", "host/embed", "package assembly", "package embed",
	)
}

const (
	gone    = "is gone"
	refused = "isn't taken any more"
)

// lost compares two descriptions. What is only in the later one is fine.
func lost(earlier, later description) []fault {
	texts := map[string]string{}
	for name, was := range earlier {
		is, ok := later[name]
		switch {
		case !ok && strings.HasPrefix(name, "knob ") && strings.Contains(name, "="):
			texts[name] = refused
		case !ok:
			texts[name] = gone
		case is != was:
			texts[name] = fmt.Sprintf("is %s, was %s", is, was)
		}
	}
	var faults []fault
	for _, name := range slices.Sorted(maps.Keys(texts)) {
		if !slices.ContainsFunc(above(name), func(other string) bool { return other != name && (texts[other] == gone || texts[other] == texts[name]) }) {
			faults = append(faults, fault{name, texts[name]})
		}
	}
	return faults
}

// above are the names whose fault is that of this one too: a flag is gone with its command.
func above(name string) []string {
	kind, what, _ := strings.Cut(name, " ")
	before, last := cutLast(what, " ")
	switch kind {
	case "knob":
		return aboveKnob(what)
	case "flag":
		parent, _ := cutLast(before, " ")
		return []string{"command " + before, "flag " + parent + " " + last}
	}
	return []string{kind + " " + before}
}

func aboveKnob(what string) []string {
	// What a pool's file and the environment say is what the knob's own name says.
	knob, value, isSet := strings.Cut(what, "=")
	plain := strings.TrimPrefix(knob, "pools.a.")
	if variable, ok := strings.CutPrefix(knob, "SNAKEPIT_"); ok {
		plain = strings.ToLower(variable)
	}
	var names []string
	if isSet {
		names = append(names, "knob "+plain)
	}
	if plain != knob {
		names = append(names, "knob "+plain+"="+value)
	}
	return names
}
