package logical

import (
	"datapunk/catalog/desc"
	"datapunk/types"
)

type (
	// AlterDomain changes one thing about a domain.
	AlterDomain struct {
		Domain types.OID
		Action DomainAction
		// Default is a stored expression, or "" for none. DefaultText is its printed form.
		Default     string
		DefaultText string
		NotNull     bool
		Check       *desc.Check // to be added; without a name, one is chosen
		// Name is that of the constraint which is dropped, validated or renamed.
		Name     string
		New      string
		IfExists bool
	}

	// DomainAction says what is changed.
	DomainAction uint8
)

// The actions.
const (
	DomainDefault DomainAction = iota
	DomainNotNull
	AddDomainCheck
	DropDomainCheck
	ValidateDomainCheck
	RenameDomainCheck
)

// Tag implements Utility.
func (*AlterDomain) Tag() string { return "ALTER DOMAIN" }
