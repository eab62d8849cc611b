package assembly

import (
	"bytes"

	"github.com/snakepit-go/snakepit/host/internal/engine/keptresults"
)

// resultsFolder is where results_on_disk keeps results, in the data directory.
const resultsFolder = "results"

// openResults gives the engine the results that earlier hosts have left, on the disk or by an upgrade.
func (h *Host) openResults() {
	if h.dirs.Data() == "" {
		return
	}
	kept, dir := h.engine.Handover().KeptResults(), h.dirs.InData(resultsFolder)
	if h.set.host.ResultsOnDisk {
		h.journal = kept.OpenJournal(dir, h.set.host.ResultTTL, h.logger)
	} else if err := keptresults.RemoveJournal(dir); err != nil {
		h.logger.Warn("results stay on the disk, although results_on_disk is false", "error", err)
	}
	if h.inherited == nil {
		return
	}
	if err := kept.Import(bytes.NewReader(h.inherited.TakeResults())); err != nil {
		h.logger.Warn("not all results came from the last process: calls that repeat their ids get outcome_unknown", "error", err)
	}
}
