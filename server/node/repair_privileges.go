package node

import (
	"context"
	"strings"
	"time"

	"datapunk/catalog/desc"
	"datapunk/server/extscript"
	"datapunk/types"
)

// repairPrivileges revokes the default privileges that earlier versions put on internal objects. It skips the databases in done,
// and returns those that need no further visit.
func (s *service) repairPrivileges(ctx context.Context, done map[types.OID]bool) map[types.OID]bool {
	shared, err := s.engine.Catalog.Latest(0)
	if err != nil {
		return done
	}
	next := map[types.OID]bool{}
	for o := range shared.All(desc.ClassDatabase) {
		d := o.(*desc.Database)
		next[d.OID] = done[d.OID] || s.repairDatabase(ctx, d)
	}
	return next
}

func (s *service) repairDatabase(ctx context.Context, d *desc.Database) (ok bool) {
	c, err := s.engine.Catalog.Latest(d.OID)
	if err != nil {
		return false
	}
	limited, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	ok = true
	for _, e := range extscript.Unrepaired(c) {
		changed, err := s.engine.RepairExtension(limited, d.Name, e)
		switch ok = ok && err == nil; {
		case err != nil && ctx.Err() == nil:
			s.journal.Printf("repairing the privileges of extension %s in database %s: %v", e.Name, d.Name, err)
		case err == nil && changed != nil:
			s.journal.Printf("revoked default privileges on internal objects of extension %s in database %s: %s", e.Name, d.Name, strings.Join(changed, ", "))
		}
	}
	return ok
}
