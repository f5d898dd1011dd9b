package store

import (
	"cmp"
	"encoding/binary"
	"encoding/json"
	"fmt"

	"datapunk/catalog/desc"
	"datapunk/kv"
	"datapunk/types"
	"datapunk/types/collate"
)

// NewDescriptor returns an empty descriptor of a class, or nil if the class is not stored.
func NewDescriptor(class types.OID) (object desc.Object) {
	switch class {
	case desc.ClassRelation:
		object = &desc.Relation{}
	case desc.ClassType:
		object = &desc.Type{}
	case desc.ClassProc:
		object = &desc.Function{}
	case desc.ClassTrigger:
		object = &desc.TriggerDef{}
	case desc.ClassOperator:
		object = &desc.Operator{}
	case desc.ClassCast:
		object = &desc.Cast{}
	case desc.ClassOpClass:
		object = &desc.OperatorClass{}
	case desc.ClassOpFamily:
		object = &desc.OperatorFamily{}
	case desc.ClassSchema:
		object = &desc.Schema{}
	case desc.ClassRole:
		object = &desc.Role{}
	case desc.ClassDatabase:
		object = &desc.Database{}
	case desc.ClassExtension:
		object = &desc.Extension{}
	case desc.ClassDefaultGrants:
		object = &desc.DefaultGrants{}
	case desc.ClassStatisticsObject:
		object = &desc.StatisticsObject{}
	case desc.ClassPublication:
		object = &desc.Publication{}
	case desc.ClassPublicationTable:
		object = &desc.PublicationTable{}
	case desc.ClassPublicationSchema:
		object = &desc.PublicationSchema{}
	case desc.ClassSubscription:
		object = &desc.Subscription{}
	case desc.ClassSubscribedTable:
		object = &desc.SubscribedTable{}
	case desc.ClassOrigin:
		object = &desc.Origin{}
	case desc.ClassCollation:
		object = &desc.Collation{}
	case desc.ClassForeignWrapper:
		object = &desc.ForeignWrapper{}
	case desc.ClassForeignServer:
		object = &desc.ForeignServer{}
	case desc.ClassUserMapping:
		object = &desc.UserMapping{}
	case desc.ClassTSConfig:
		object = &desc.SearchConfig{}
	case desc.ClassTSDictionary:
		object = &desc.SearchDictionary{}
	case desc.ClassTSTemplate:
		object = &desc.SearchTemplate{}
	case desc.ClassTablespace:
		object = &desc.Tablespace{}
	case desc.ClassConversion:
		object = &desc.Conversion{}
	case desc.ClassTSParser:
		object = &desc.SearchParser{}
	case desc.ClassAccessMethod:
		object = &desc.AccessMethod{}
	case desc.ClassEventTrigger:
		object = &desc.EventTrigger{}
	case desc.ClassParameter:
		object = &desc.Parameter{}
	case desc.ClassStatistics:
		object = &desc.Statistics{}
	default:
		if desc.CommentedClass(class) != 0 {
			object = &desc.Comment{}
		} else if desc.GrantedClass(class) != 0 {
			object = &desc.ObjectGrants{}
		}
	}
	return object
}

// decode reads one descriptor.
func decode(class types.OID, value []byte) (desc.Object, error) {
	object := NewDescriptor(class)
	if object == nil {
		return nil, fmt.Errorf("%w: descriptor of unknown class %d", kv.ErrCorrupt, class)
	}
	if err := json.Unmarshal(value, object); err != nil {
		return nil, fmt.Errorf("%w: descriptor of class %d: %v", kv.ErrCorrupt, class, err)
	}
	if c, ok := object.(*desc.Collation); ok {
		collate.Register(uint32(c.OID), uint32(c.Like), cmp.Or(c.Locale, c.Ctype), c.Loose)
	}
	return object, nil
}

// Shared reports whether the objects of a class, and their names, belong to the cluster rather than to a database.
func Shared(class types.OID) bool {
	if of := desc.CommentedClass(class); of != 0 {
		class = of
	}
	if desc.GrantedClass(class) == desc.ClassTablespace {
		return true
	}
	return class == desc.ClassRole || class == desc.ClassDatabase || class == desc.ClassTablespace || class == desc.ClassSharedComment || class == desc.ClassParameter ||
		class == desc.ClassOrigin
}

func objectKey(database types.OID, id desc.ID) []byte {
	if Shared(id.Class) {
		database = 0
	}
	key := kv.StoragePrefix(make([]byte, 0, 20), Storage)
	for _, n := range []uint32{uint32(database), uint32(id.Class), uint32(id.OID), uint32(uint16(id.Sub))} {
		key = binary.BigEndian.AppendUint32(key, n)
	}
	return key
}
