package datacatalog

import (
	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/catalog/label"
	"datapunk/catalog/privilege"
	"datapunk/ext"
)

// Provider is the name in SECURITY LABEL FOR.
const Provider = label.PropertyProvider

func checkLabel(s ext.Session, _ desc.ID, text *string) error {
	c, err := s.Catalog()
	if err == nil {
		err = privilege.CheckUnmasked(c, s.User().OID, "change tags") // they select masks
	}
	if err == nil && text != nil {
		_, err = label.ParseProperties(*text)
	}
	return err
}

// ownerOf returns the owner that the first of some objects has in its label, or else the name of a role.
func ownerOf(s catalog.Snapshot, role *desc.Role, objects ...desc.ID) string {
	for _, id := range objects {
		if owner := label.PropertiesOf(s, id)["owner"]; owner != nil {
			return owner[0]
		}
	}
	if role == nil {
		return ""
	}
	return role.Name
}

func schemaID(r *desc.Relation) desc.ID { return desc.ID{Class: desc.ClassSchema, OID: r.Schema} }

func columnID(r *desc.Relation, number int) desc.ID {
	return desc.ID{Class: desc.ClassRelation, OID: r.OID, Sub: int16(number)}
}
