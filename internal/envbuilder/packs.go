package envbuilder

import "context"

type packKey struct{}

// ForPack returns a context whose setups serve a pack. A host doesn't follow their choice of groups, or of copies for editable packages.
func ForPack(ctx context.Context) context.Context { return context.WithValue(ctx, packKey{}, true) }

// IsForPack reports whether ctx comes from [ForPack].
func IsForPack(ctx context.Context) bool { return ctx.Value(packKey{}) != nil }

// OwnMetadata is a project's metadata, without its code.
type OwnMetadata struct {
	Dir     string   `json:"dir"`     // the environment that has the files
	Files   []string `json:"files"`   // relative to Dir
	Warning string   `json:"warning"` // why there are none
}

// OwnMetadata makes a project's metadata below scratch. It has no files if the environment has the project installed.
func (b Builder) OwnMetadata(ctx context.Context, project, environment, scratch string) (own OwnMetadata, err error) {
	err = b.Ask(ctx, map[string][]string{"own_metadata": {project, environment, scratch}}, &own)
	return own, err
}
