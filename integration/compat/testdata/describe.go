// This file is built into the program, of a release or of the working tree. With it,
// `snakepit describe-itself FILE` prints each command, flag, knob and reason of an error with what
// it means. FILE has the release's answer, which says which values to try beside its own.
package cli

import (
	"encoding/json"
	"fmt"
	"os"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"google.golang.org/grpc/status"

	"github.com/snakepit-go/snakepit/internal/config"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

type description map[string]string

var earlier description

func init() {
	if len(os.Args) != 3 || os.Args[1] != "describe-itself" {
		return
	}
	d := description{}
	content, err := os.ReadFile(os.Args[2])
	if err == nil {
		err = json.Unmarshal(content, &earlier)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	d.command("", newProgram(nil, nil, nil).root())
	for _, k := range config.Knobs() {
		d.knob(k.Name, k)
		for _, a := range k.Aliases {
			d.knob(a.Name, k)
		}
	}
	for _, r := range errdefs.Reasons() {
		err := errdefs.New(r, "")
		d["reason "+string(r)] = fmt.Sprintf("of class %s, with the gRPC code %s", errdefs.ToProto(err).GetClass(), status.Code(errdefs.ToStatus(err)))
	}
	d.more()
	if err := json.NewEncoder(os.Stdout).Encode(d); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	os.Exit(0)
}

// command describes a command with its flags and its own commands, under each of its names.
func (d description) command(path string, cmd *cobra.Command) {
	if cmd.Hidden { // the manual doesn't show it
		return
	}
	cmd.InheritedFlags() // adds them to Flags
	for _, name := range append([]string{cmd.Name()}, cmd.Aliases...) {
		path := strings.TrimSpace(path + " " + name)
		d["command "+path] = "a command"
		cmd.Flags().VisitAll(func(f *pflag.Flag) {
			if f.Hidden {
				return
			}
			text := fmt.Sprintf("%s, %q unless given", f.Value.Type(), f.DefValue)
			if f.NoOptDefVal != "" {
				text += fmt.Sprintf(", %q without a value", f.NoOptDefVal)
			}
			d["flag "+path+" --"+f.Name] = text
			if f.Shorthand != "" {
				d["flag "+path+" -"+f.Shorthand] = "--" + f.Name
			}
		})
		for _, sub := range cmd.Commands() {
			d.command(path, sub)
		}
	}
}

// knob describes a knob, under one of its names, by what comes of values: its bounds, the
// words that it knows, and a bare number, which has a unit.
func (d description) knob(name string, k config.Knob) {
	if c, err := config.Load(config.Sources{}); err == nil {
		d["knob "+name] = value(c, k.Name) + " unless set"
	}
	values := append([]string{k.Default, k.Min, k.Max, "1", "1.5", "10", "true", "a", "a,b", "a=1", "a:1"}, k.Choices...)
	for _, w := range k.Words {
		values = append(values, w.Text)
	}
	for what := range earlier {
		if v, ok := strings.CutPrefix(what, "knob "+name+"="); ok {
			values = append(values, v)
		}
	}
	for _, v := range values {
		if v == "" {
			continue
		}
		d.set("knob "+name+"="+v, k.Name, config.Sources{Flags: []config.Flag{{Name: "--set", Pair: name + "=" + v}}})
		variable := "SNAKEPIT_" + strings.ToUpper(name) + "=" + v
		d.set("knob "+variable, k.Name, config.Sources{Environ: []string{variable}})
		if k.Scope == config.OfPool {
			file := "pools: {a: {adapter: a.py, " + name + ": " + v + "}}"
			d.set("knob pools.a."+name+"="+v, k.Name, config.Sources{File: "a.yaml", YAML: []byte(file)})
		}
	}
}

// set describes what a setting makes of a knob, if it's allowed.
func (d description) set(what, knob string, src config.Sources) {
	if c, err := config.Load(src); err == nil {
		d[what] = value(c, knob)
	}
}

func value(c *config.Config, knob string) string {
	all := c.Values()
	for _, p := range c.Pools {
		all = append(all, p.Values()...)
	}
	for _, v := range all {
		if v.Knob.Name == knob {
			return v.YAML
		}
	}
	return ""
}
