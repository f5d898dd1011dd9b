package store

import (
	"os"
	"runtime"
	"strconv"
)

// writeBackLimit is the size of the write-back table, from DATAPUNK_WRITE_BACK_MB. It is 0, and the table unused, by default.
func writeBackLimit() int {
	n, _ := strconv.Atoi(os.Getenv("DATAPUNK_WRITE_BACK_MB"))
	return n << 20
}

func callers() (s string) {
	for i := 3; i < 8; i++ {
		if pc, _, _, ok := runtime.Caller(i); ok {
			s += " " + runtime.FuncForPC(pc).Name()
		}
	}
	return s
}
