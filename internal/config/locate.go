package config

import "slices"

// Locate reads only where the host's state is: data_dir and instance. So a client finds a running host by its
// file even while another knob in the file is wrong, as it may be during an edit.
//
// The result has no pools, and its other knobs are unchecked. Locate returns only those errors of [Load] that
// keep data_dir and instance from being known.
func Locate(src Sources) (*Config, error) {
	r := newReader(src)
	r.readFile()
	r.readEnviron()
	r.readFlags()
	r.faults = slices.DeleteFunc(r.faults, func(f Fault) bool {
		ofWholeFile := f.Key == "" && f.Origin.Kind == FromFile
		ofPlace := f.Key == "data_dir" || f.Key == "instance" || f.Key == "instance_name"
		matters := ofWholeFile || ofPlace || f.Origin.Kind == FromFlag
		return !matters
	})
	if err := asError(r.faults); err != nil {
		return nil, err
	}
	c := &Config{File: src.File}
	if len(src.YAML) == 0 {
		c.File = ""
	}
	d := r.newDraft("")
	c.Settings = d.values
	c.origins = d.origins
	return c, nil
}
