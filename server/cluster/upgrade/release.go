package upgrade

import (
	"context"
	"time"

	"datapunk/catalog/desc"
	"datapunk/catalog/release"
	"datapunk/ext"
	"datapunk/ext/engine"
)

func init() {
	ext.Register(ext.Extension{Name: "datapunk_release", Settings: []ext.Setting{{
		Name: release.Setting, Kind: "enum", Default: string(release.V04), Context: "superuser",
		Options: []string{string(release.V03), string(release.V04), string(release.Unknown)},
		About:   "Sets the release of Datapunk for which a database's programs were written.",
	}}})
}

// storeTimeout bounds the wait for a transaction that is altering the database.
const storeTimeout = 5 * time.Second

// StoreRelease sets datapunk.compatible_release for a database that is release.Pending. It has to precede the
// migration of extensions, which hides whether release 0.4 has served the database. Older nodes ignore the setting.
func StoreRelease(ctx context.Context, h ext.Host, d *desc.Database) error {
	ctx, cancel := context.WithTimeout(ctx, storeTimeout)
	defer cancel()
	return ext.WithSession(ctx, h, ext.Login{Database: d.Name, Application: "upgrade"}, func(s ext.Session) error {
		x, err := engine.SessionOf(s).DDL()
		if err != nil {
			return err
		}
		if err := x.Writer.Lock(ctx, d.ID()); err != nil {
			return err
		}
		c := x.Writer.Snapshot()
		latest, ok := c.Get(desc.ClassDatabase, d.OID).(*desc.Database)
		if !ok || c.Database() != d.OID || !release.Pending(latest) {
			return nil
		}
		return x.Writer.Put(ctx, new(release.With(*latest, release.Of(latest, c))))
	})
}
