package session

import (
	"time"

	"datapunk/catalog"
	"datapunk/internal/knob"
	"datapunk/internal/pgerr"
	"datapunk/kv"
	"datapunk/server/guc"
	"datapunk/server/setting"
	"datapunk/types/datetime"
)

// With datapunk.as_of each transaction reads the rows and the catalog of a moment, and writes nothing. The store has what
// was there for as long as datapunk.history says.

const (
	asOfSetting = "datapunk.as_of"
	asOfLayout  = "2006-01-02 15:04:05.999999-07" // of the setting's value
)

// past is the moment that a session reads.
type past struct {
	fixed   kv.Timestamp // by the node itself, in place of the setting; 0: none
	at      kv.Timestamp // of the open transaction, 0: it reads the present
	read    kv.Timestamp // of catalog
	catalog catalog.Snapshot
}

func errTooOld() error {
	return pgerr.New(pgerr.SnapshotTooOld, "the moment of datapunk.as_of is no longer kept").
		WithHint("The past is kept for as long as datapunk.history says, and not over a restart. datapunk.restore_table reaches as far as the archive.")
}

// timeOf is a timestamp of PostgreSQL's as a time.
func timeOf(micros int64) time.Time { return datetime.Timestamp(micros).GoTime() }

// asOfValue checks a value of the setting, and writes it so that it means the same whenever it is read.
func (s *Session) asOfValue(d *setting.Setting, value string) (string, error) {
	at, err := datetime.ParseTimestampTZ(value, -1, &s.style)
	if err != nil {
		return "", guc.InvalidValue(d, value).WithDetail("%s", pgerr.Of(err).Message)
	}
	if at > s.engine.Now() || int64(at) <= unixEpoch {
		return "", guc.InvalidValue(d, value).WithDetail("It has to be a moment of the past.")
	}
	if s.inBlock() { // the statements after it would go on reading the present
		return "", s.alone("SET " + asOfSetting)
	}
	return timeOf(int64(at)).Format(asOfLayout), nil
}

// asOf is the timestamp that the settings ask for, or 0.
func (s *Session) asOf() kv.Timestamp {
	if at, err := time.Parse(asOfLayout, knob.AsOf.In(s)); err == nil {
		return kv.TimestampOf(at)
	}
	return s.past.fixed
}

// pastCatalog is the catalog of the moment that the session reads.
func (s *Session) pastCatalog(at kv.Timestamp) (catalog.Snapshot, error) {
	if p := &s.past; p.catalog != nil && p.read == at {
		return p.catalog, nil
	}
	err := s.engine.inPast(at, func(view kv.View) (err error) {
		s.past.catalog, err = s.engine.Catalog.Then(s.engine.Context, view, s.database.OID)
		return err
	})
	s.past.read = at
	return s.past.catalog, err
}

// inPast calls fn with a view of a moment.
func (e *Engine) inPast(at kv.Timestamp, fn func(kv.View) error) error {
	own := e.DB.NewSession()
	defer own.Close()
	view, err := own.Begin(kv.TxnOptions{Past: at}).View(e.Context)
	if err != nil {
		return err
	}
	defer view.Close()
	return fn(view)
}
