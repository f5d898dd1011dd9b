package datetime

import "time"

// TimestampOf is a time of Go's as a timestamp with time zone.
func TimestampOf(t time.Time) Timestamp {
	return Timestamp(t.UnixMicro() - unixEpochSeconds*microsPerSecond)
}

// GoTime is a finite timestamp with time zone as a time of Go's, in UTC.
func (t Timestamp) GoTime() time.Time {
	return time.UnixMicro(int64(t) + unixEpochSeconds*microsPerSecond).UTC()
}
