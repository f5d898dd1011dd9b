package monitor

import (
	"time"

	"datapunk/ext"
)

func init() { pruneSchedule = ext.Every(200 * time.Millisecond) }
