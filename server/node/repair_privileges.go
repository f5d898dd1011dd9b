package node

import (
	"context"
	"strings"
	"time"

	"datapunk/catalog/desc"
	"datapunk/server/extscript"
)

// repairPrivileges revokes the default privileges that earlier versions put on internal objects. It visits all databases each
// time, since a reset to an old commit brings them back.
func (s *service) repairPrivileges(ctx context.Context) {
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
	limited, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	for _, e := range extscript.Unrepaired(c) {
		changed, err := s.engine.RepairExtension(limited, d.Name, e)
		switch {
		case err != nil && ctx.Err() == nil:
			s.journal.Printf("repairing the privileges of extension %s in database %s: %v", e.Name, d.Name, err)
		case err == nil && changed != nil:
			s.journal.Printf("revoked default privileges on internal objects of extension %s in database %s: %s", e.Name, d.Name, strings.Join(changed, ", "))
		}
	}
}
