package ext

import (
	"math"
	"strconv"
	"strings"
	"time"

	"datapunk/ext/internal/cron"
	"datapunk/internal/pgerr"
	"datapunk/types/datetime"
)

// ParseSchedule reads five cron fields, a nickname such as @daily, or a number and a unit from seconds to days, such as "10 minutes".
// Times of day are in the named zone.
func ParseSchedule(text, zoneName string) (Schedule, error) {
	zone, err := datetime.LoadZone(zoneName)
	if err != nil {
		return nil, pgerr.Newf(pgerr.InvalidParameterValue, "time zone \"%s\" not recognized", zoneName)
	}
	timing := strings.ToLower(strings.Join(strings.Fields(text), " "))
	for name, unit := range map[string]time.Duration{"second": time.Second, "minute": time.Minute, "hour": time.Hour, "day": 24 * time.Hour} {
		count, found := strings.CutSuffix(strings.TrimSuffix(timing, "s"), name)
		if n, err := strconv.ParseUint(strings.TrimSpace(count), 10, 63); found && err == nil && n > 0 && n <= uint64(math.MaxInt64/unit) {
			return Every(time.Duration(n) * unit), nil
		}
	}
	if c := cron.Parse(timing, zone); c != nil {
		return c, nil
	}
	return nil, pgerr.Newf(pgerr.InvalidParameterValue, "invalid schedule: %s", text).WithHint("Use cron format (e.g. 5 4 * * *), or an interval such as '10 minutes'.")
}
