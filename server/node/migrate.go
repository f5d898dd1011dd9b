package node

import (
	"context"
	"strings"

	"datapunk/catalog/desc"
	"datapunk/server/extscript"
)

// migrateExtensions updates what earlier versions have stored for extensions. It visits all databases each time, since a branch of
// an old commit or a restored database brings the old state back.
func (s *service) migrateExtensions(ctx context.Context) {
	shared, err := s.engine.Catalog.Latest(0)
	if err != nil || s.engine.Follows() {
		return
	}
	for o := range shared.All(desc.ClassDatabase) {
		s.repairDatabase(ctx, o.(*desc.Database))
	}
}

func (s *service) repairDatabase(ctx context.Context, d *desc.Database) {
	c, err := s.engine.Catalog.Latest(d.OID)
	if err != nil {
		return
	}
	for _, e := range extscript.Unrepaired(c, s.engine.Host) {
		changed, err := s.engine.RepairExtension(ctx, d.Name, e)
		switch {
		case err != nil && ctx.Err() == nil:
			s.journal.Printf("migrating extension %s in database %s: %v", e.Name, d.Name, err)
		case err == nil && changed != nil:
			s.journal.Printf("revoked default privileges on internal objects of extension %s in database %s: %s", e.Name, d.Name, strings.Join(changed, ", "))
		}
	}
}
