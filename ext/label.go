package ext

import "datapunk/catalog/desc"

// LabelProvider gives a meaning to SECURITY LABEL FOR Name, in all databases. The package catalog/label reads the labels.
type LabelProvider struct {
	Name string
	// Check validates a new label, or with nil its removal. The server has locked the object, and has checked that the current
	// role owns it. Check may ask for more.
	Check func(s Session, on desc.ID, label *string) error
}

// CheckLabel calls the Check of a provider.
func CheckLabel(s Session, provider string, on desc.ID, label *string) error {
	for _, e := range inOrder {
		for _, p := range e.LabelProviders {
			if p.Name == provider {
				return p.Check(s, on, label)
			}
		}
	}
	return nil
}
