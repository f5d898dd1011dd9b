package session

import (
	"datapunk/catalog/desc"
	"datapunk/ext"
)

// checkLabel asks the provider of a security label. A dry run has no ext.Host, which providers may need, and accepts any label.
func (s *Session) checkLabel(provider string, on desc.ID, label *string) error {
	if s.engine.dryRun != nil {
		return nil
	}
	return ext.CheckLabel(extSession{s}, provider, on, label)
}
