package assembly

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"

	"github.com/snakepit-go/snakepit/adapters/exec"
	"github.com/snakepit-go/snakepit/adapters/python"
	"github.com/snakepit-go/snakepit/internal/config"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// workingFolder returns the checked, absolute path where a pool's workers run. folder is the folder
// of the configuration file. An empty result means that each worker runs in a folder of its own,
// because worker_directory says so or the program's current folder was deleted.
func workingFolder(p config.Pool, folder string, besideAdapter bool) (string, error) {
	if p.Settings.WorkerDirectory == "private" {
		return "", nil
	}
	named, adapter := p.Settings.Directory, p.Settings.Adapter
	switch {
	case named != "" && p.Origin("directory").Kind == config.FromFile && !filepath.IsAbs(named):
		named = filepath.Join(folder, named)
	case named == "" && folder != "":
		named = folder
	case named == "" && besideAdapter && !strings.HasPrefix(adapter, exec.Prefix) && python.File(adapter) != "":
		named = filepath.Dir(python.File(adapter))
	}
	path, err := filepath.Abs(named)
	if err != nil && named == "" {
		return "", nil
	}
	if err == nil {
		_, err = os.Stat(path + string(filepath.Separator) + ".") // This needs the right to enter the folder.
	}
	if err != nil {
		return "", &errdefs.Error{
			Reason: errdefs.InvalidConfig, Message: "the tools can't run in the folder " + named + ": " + whyNoFolder(err),
			Hint: "set the knob directory to a folder that exists and that you can enter",
		}
	}
	return path, nil
}

func whyNoFolder(err error) string {
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return "it doesn't exist"
	case errors.Is(err, syscall.ENOTDIR):
		return "it isn't a folder"
	case errors.Is(err, fs.ErrPermission):
		return "permission denied"
	}
	return err.Error()
}
