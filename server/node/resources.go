package node

import (
	"time"

	"datapunk/internal/platform"
	"datapunk/internal/setting"
	"datapunk/server/resource/governor"
)

// openGovernor gives the engine its resource control, unless the binary lacks feature/operate/resource.
func (s *service) openGovernor() {
	if setting.Find(governor.Priority) == nil {
		return
	}
	e := s.engine
	e.Governor = governor.New(governor.Options{Clock: s.clock, DB: s.routed, Memory: e.Memory, Catalog: e.Catalog.Latest,
		Setting: s.configuration.Setting, Cores: e.Cores.Load, ProcessCPU: processCPU,
		Normalize: func(name, value string) (string, error) { return setting.Find(name).Normalize(value) }})
	e.Catalog.OnSharedChange = e.Governor.Invalidate
}

// Governor is for feature/operate/resource.
func (m monitor) Governor() *governor.Governor { return m.s.engine.Governor }

func processCPU() time.Duration {
	user, system := platform.ProcessCPU()
	return user + system
}
