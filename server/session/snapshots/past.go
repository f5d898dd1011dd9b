package snapshots

import (
	"context"
	"time"

	"datapunk/catalog"
	"datapunk/internal/pgerr"
	"datapunk/internal/setting"
	"datapunk/kv"
	"datapunk/server/settings/guc"
	"datapunk/types/datetime"
)

// With datapunk.as_of, each transaction is read-only, and reads the rows and the catalog of a past point in time. The store
// retains history for the period in datapunk.history.

const (
	asOfSetting = "datapunk.as_of"
	asOfLayout  = "2006-01-02 15:04:05.999999-07" // of the setting's value
)

// Past is the moment that a session reads.
type Past struct {
	Fixed   kv.Timestamp // set by the node to override the setting; 0 if not
	At      kv.Timestamp // of the open transaction, 0: it reads the present
	read    kv.Timestamp // of catalog
	catalog catalog.Snapshot
}

// CheckAsOf checks a value of the setting, and writes it so that it means the same whenever it is read.
func CheckAsOf(env *Env, d *setting.Setting, value string) (string, error) {
	at, err := datetime.ParseTimestampTZ(value, -1, env.Format().Datetime)
	if err != nil {
		return "", guc.InvalidValue(d, value).WithDetail("%s", pgerr.Of(err).Message)
	}
	if at > env.Now() || at <= datetime.TimestampOf(time.Unix(0, 0)) {
		return "", guc.InvalidValue(d, value).WithDetail("It has to be a moment of the past.")
	}
	if env.InBlock() { // the following statements would still read the present
		return "", env.PreventInBlock("SET " + asOfSetting)
	}
	return at.GoTime().Format(asOfLayout), nil
}

// Wanted is the timestamp that the settings ask for, or 0.
func (p *Past) Wanted(s setting.Source) kv.Timestamp {
	if at, err := time.Parse(asOfLayout, setting.AsOf.In(s)); err == nil {
		return kv.TimestampOf(at)
	}
	return p.Fixed
}

// Catalog is the catalog of the moment that the session reads.
func (p *Past) Catalog(env *Env) (catalog.Snapshot, error) {
	at := p.At
	if p.catalog != nil && p.read == at {
		return p.catalog, nil
	}
	err := InPast(env.NodeContext, env.DB, at, func(view kv.View) (err error) {
		p.catalog, err = env.Catalogs.SnapshotAt(env.NodeContext, view, env.Database.OID)
		return err
	})
	p.read = at
	return p.catalog, err
}

// InPast calls fn with a view of a moment.
func InPast(ctx context.Context, db kv.DB, at kv.Timestamp, fn func(kv.View) error) error {
	own := db.NewSession()
	defer own.Close()
	view, err := own.Begin(kv.TxnOptions{Past: at}).View(ctx)
	if err != nil {
		return err
	}
	defer view.Close()
	return fn(view)
}
