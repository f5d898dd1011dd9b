package volume

import (
	"datapunk/ext"
	"datapunk/feature/internal/mergehook"
)

// Blocks from two branches would not form a valid image.
func init() {
	mergehook.Register(mergehook.Hook{Extension: extension, Indivisible: func(s ext.Session) ([]ext.Row, error) {
		return s.System("SELECT volume::oid FROM datapunk_volume.volumes")
	}})
}
