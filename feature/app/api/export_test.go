package api

import "time"

func init() { flushDelay = 50 * time.Millisecond }
