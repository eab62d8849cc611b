package assembly

import (
	"bytes"

	"github.com/snakepit-go/snakepit/host/internal/engine/keptresults"
)

const (
	// resultsFolder is where results_on_disk keeps results, in the data directory.
	resultsFolder = "results"
	// erasedResultsFile is also written without results_on_disk, since workers keep results for the next host.
	erasedResultsFile = "erased-results"
)

// openResults gives the engine the results that earlier hosts have left, on the disk or by an upgrade.
func (h *Host) openResults() {
	if h.dirs.Data() == "" {
		return
	}
	kept, dir := h.engine.Handover().KeptResults(), h.dirs.InData(resultsFolder)
	if err := kept.OpenErasures(h.dirs.InData(erasedResultsFile), h.set.host.ResultTTL); err != nil {
		h.logger.Warn("results may come back if their sessions were erased within result_ttl; erase those sessions again", "error", err)
	}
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
