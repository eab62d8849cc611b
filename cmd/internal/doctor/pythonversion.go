package doctor

import (
	"fmt"
	"strings"
)

// newestTestedPython is the minor number of the newest Python 3 that the SDK's tests run on.
const newestTestedPython = 15

// versionProbe prints the version, with a "t" behind that of a free-threaded Python, and fails if it's too old.
const versionProbe = `import sys;print(sys.version.split()[0]+"t"*("t" in getattr(sys,"abiflags","")));sys.exit(sys.version_info<(3,11))`

// pythonVersion reports a Python that is new enough, with a warning if the SDK isn't tested on it.
func (d Doctor) pythonVersion(version, path string) {
	var major, minor int
	_, err := fmt.Sscanf(version, "%d.%d", &major, &minor)
	isNewer := err == nil && (major > 3 || minor > newestTestedPython)
	if !isNewer && !strings.HasSuffix(version, "t") {
		d.okf("interpreter", "Python %s at %s", version, path)
		return
	}
	text := fmt.Sprintf("Python %s at %s is untested: Snakepit is tested with 3.11 to 3.%d, without free threading", version, path, newestTestedPython)
	d.report(Warning, "interpreter", text, "if a tool misbehaves, name a tested Python with the knob python")
}
