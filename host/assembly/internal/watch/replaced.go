package watch

import (
	"os"
	"time"
)

// checkEvery is how often the watcher looks for replaced folders. A watch stays with its folder,
// and gets no event when a folder above is renamed and another takes that name.
const checkEvery = time.Second

// startWatch watches a folder, and notes which folder has that path.
func (w *Watcher) startWatch(folder string) error {
	st, err := os.Stat(folder)
	if err != nil {
		return err
	}
	if err := w.notify.Add(folder); err != nil {
		return err
	}
	w.watched[folder] = st
	return nil
}

// dropReplaced ends the watches whose paths lead to other folders now, and reports whether there
// were any.
func (w *Watcher) dropReplaced() (found bool) {
	for folder, was := range w.watched {
		if now, err := os.Stat(folder); err != nil || os.SameFile(was, now) {
			continue
		}
		_ = w.notify.Remove(folder) // the old folder may be gone, and its watch with it
		delete(w.watched, folder)
		w.sourceChanged = w.sourceChanged || w.sources[folder]
		found = true
	}
	return found
}
