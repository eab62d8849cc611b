package backend

import (
	"context"

	"github.com/snakepit-go/snakepit/internal/config"
	"github.com/snakepit-go/snakepit/internal/output"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// ReloadStep is how far a pool's reload has come, as `reload` shows it.
type ReloadStep struct {
	Pool     string `json:"pool" doc:"the pool"`
	Total    int    `json:"total" doc:"workers to replace"`
	Replaced int    `json:"replaced" doc:"workers replaced"`
	Worker   string `json:"-"` // the worker that was replaced last; empty: none yet
	Warning  string `json:"warning,omitempty" doc:"names the sessions that have lost calls with their workers"`
}

// ConfigReload is what came of a configuration that was read again.
type ConfigReload struct {
	Changes  []ConfigChange   `json:"changes" doc:"knobs that differ"`
	Warnings []string         `json:"warnings" doc:"warnings about the file"`
	Failures []output.Failure `json:"failures" doc:"errors of pools whose new workers can't start; their old workers go on"`
}

// Listed has empty lists where r has none, as JSON should show them.
func (r ConfigReload) Listed() ConfigReload {
	return ConfigReload{output.Filled(r.Changes), output.Filled(r.Warnings), output.Filled(r.Failures)}
}

// ConfigChange is a knob whose value differs from the running one.
type ConfigChange struct {
	Pool    string `json:"pool" doc:"the pool; empty: the host"`
	Knob    string `json:"knob" doc:"the knob's name"`
	Old     string `json:"old" doc:"value before"`
	New     string `json:"new" doc:"value in the file"`
	Effect  string `json:"effect" doc:"at once, new workers or restart"`
	Applied bool   `json:"applied" doc:"false if the change needs a restart"`
}

// newConfigChange tells by its effect whether the change was applied.
func newConfigChange(pool, knob, old, now, effect string) ConfigChange {
	return ConfigChange{pool, knob, old, now, effect, effect != string(config.ByRestart)}
}

// ReloadConfig implements Host.
func (h embedded) ReloadConfig(ctx context.Context) (ConfigReload, error) {
	r, err := h.Host.ReloadConfig(ctx)
	if err != nil {
		return ConfigReload{}, err
	}
	var out ConfigReload
	for _, c := range r.Changes {
		out.Changes = append(out.Changes, newConfigChange(c.Pool, c.Knob, c.Old, c.New, string(c.Effect)))
	}
	for _, w := range r.Warnings {
		out.Warnings = append(out.Warnings, w.String())
	}
	for _, e := range r.Failures {
		out.Failures = append(out.Failures, output.NewFailure(e))
	}
	return out, nil
}

// ReloadConfig implements Host.
func (h remote) ReloadConfig(ctx context.Context) (ConfigReload, error) {
	r, err := h.Client.ReloadConfig(ctx)
	if err != nil {
		return ConfigReload{}, err
	}
	out := ConfigReload{Warnings: r.GetWarnings()}
	for _, c := range r.GetChanges() {
		out.Changes = append(out.Changes, newConfigChange(c.GetPool(), c.GetKnob(), c.GetOld(), c.GetNew(), c.GetEffect()))
	}
	for _, e := range r.GetFailures() {
		out.Failures = append(out.Failures, output.NewFailure(errdefs.FromProto(e)))
	}
	return out, nil
}
