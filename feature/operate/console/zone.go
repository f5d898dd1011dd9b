package console

import (
	"context"
	"sort"
	"time"

	"datapunk/types/datetime"
)

// The browser gets the rules of a time zone from the server. Its own may be of another year, and lack names that SQL accepts.

// Zones have no transitions before firstYear. In the 400 years before lastYear only their final rules apply, so later years repeat those.
// ui/src/zone.ts has the same lastYear.
const firstYear, lastYear = 1800, 2500

// zonePeriod is a span in which a zone has one offset.
type zonePeriod struct {
	From         int64  `json:"from"`   // Unix time
	Offset       int    `json:"offset"` // in seconds east
	Abbreviation string `json:"abbreviation"`
}

func zonePeriods(z *datetime.Zone) []zonePeriod {
	const step = 6 * 24 * 3600 // no period is shorter
	at := func(unix int64) zonePeriod {
		offset, abbreviation, _ := z.At(unix)
		return zonePeriod{unix, offset, abbreviation}
	}
	list := []zonePeriod{at(time.Date(firstYear, 1, 1, 0, 0, 0, 0, time.UTC).Unix())}
	differs := func(unix int64) bool {
		p, last := at(unix), list[len(list)-1]
		return p.Offset != last.Offset || p.Abbreviation != last.Abbreviation
	}
	for unix, end := list[0].From, time.Date(lastYear, 1, 1, 0, 0, 0, 0, time.UTC).Unix(); unix < end; unix += step {
		if differs(unix + step) {
			list = append(list, at(unix+int64(sort.Search(step, func(i int) bool { return differs(unix + int64(i)) }))))
		}
	}
	return list
}

// describeZone answers with the periods of a value of the setting TimeZone.
func (r *request) describeZone() error {
	var t target
	if err := readJSON(r.Body, &t); err != nil {
		return err
	}
	z, err := datetime.ParseZoneSetting(t.TimeZone)
	if err != nil {
		return err
	}
	return writeJSON(r.w, zonePeriods(z))
}

// followZone gives an editor's session the console's zone when that has changed, so that the user's own SET TIME ZONE lasts until then.
// It waits for the end of a transaction, whose rollback would undo it.
func (s *session) followZone(ctx context.Context, zone string) error {
	if zone == s.zone || s.TxStatus() != 'I' {
		return nil
	}
	var value []byte // null is the default
	if zone != "" {
		value = []byte(zone)
	}
	err := s.ExecParams(ctx, "SELECT pg_catalog.set_config('TimeZone', $1, false)", [][]byte{value}, nil, nil, nil).Read().Err
	if err == nil {
		s.zone = zone
	}
	return err
}
