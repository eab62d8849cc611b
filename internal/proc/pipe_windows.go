package proc

import "os"

// ReadRest does nothing: pipes have no deadlines here, and are read to their end.
func ReadRest(*os.File, []byte, func([]byte)) {}
