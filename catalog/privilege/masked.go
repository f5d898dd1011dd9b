package privilege

import (
	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/label"
	"datapunk/internal/pgerr"
	"datapunk/internal/sliceutil"
	"datapunk/types"
)

// MaskProvider is the provider of the security labels that mask roles and columns.
const MaskProvider = "anon"

type maskedKey types.OID

// MaskedBy returns the nearest role with the label MASKED whose privileges a role has, possibly itself; or 0.
func MaskedBy(s catalog.Snapshot, role types.OID) types.OID {
	if role == desc.Superuser { // the server's own statements run as it
		return 0
	}
	return s.Memo(maskedKey(role), func() any {
		return sliceutil.First(memberships(s, role, withInherit).list, func(r types.OID) bool {
			_, found := label.Of(s, MaskProvider, desc.ID{Class: desc.ClassRole, OID: r})
			return found
		})
	}).(types.OID)
}

// Masked reports whether masking rules apply to a role.
func Masked(s catalog.Snapshot, role types.OID) bool { return MaskedBy(s, role) != 0 }

// CheckUnmasked refuses a masked role an action that could reveal raw values.
func CheckUnmasked(s catalog.Snapshot, role types.OID, action string) error {
	if Masked(s, role) {
		return pgerr.Newf(pgerr.InsufficientPrivilege, "a masked role cannot %s", action)
	}
	return nil
}
