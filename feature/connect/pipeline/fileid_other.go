//go:build !linux

package pipeline

import "os"

func birthOf(*os.File) string { return "" }

func hasWriter(*os.File) (open, known bool) { return false, false }
