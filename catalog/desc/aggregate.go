package desc

import "datapunk/types"

// Aggregate is the definition of an aggregate function (pg_aggregate).
type Aggregate struct {
	Kind   byte  `json:"kind,omitempty"`   // 'o' ordered-set, 'h' hypothetical-set, 0 normal
	Direct int16 `json:"direct,omitempty"` // number of direct arguments
	Transition
	Combine     types.OID `json:"combine,omitempty"`
	Serialize   types.OID `json:"serialize,omitempty"`
	Deserialize types.OID `json:"deserialize,omitempty"`
	SortOp      types.OID `json:"sortop,omitempty"`
	// Moving is the moving-aggregate implementation, for window frames whose start moves, or nil.
	Moving *Transition `json:"moving,omitempty"`
}

// Transition describes an aggregate's state, with its transition and final functions.
type Transition struct {
	Func    types.OID `json:"func"`
	Inverse types.OID `json:"inverse,omitempty"` // inverse transition function
	Final   types.OID `json:"final,omitempty"`
	Extra   bool      `json:"extra,omitempty"`  // FINALFUNC_EXTRA: Final also receives a null for each argument
	Modify  byte      `json:"modify,omitempty"` // FINALFUNC_MODIFY: 's' shareable, 'w' read-write, 0 read-only
	Type    types.OID `json:"type"`
	Space   int32     `json:"space,omitempty"`
	Initial *string   `json:"initial,omitempty"`
}

// functions returns the aggregate's support functions. Absent ones are 0.
func (a *Aggregate) functions() []types.OID {
	list := []types.OID{a.Func, a.Final, a.Combine, a.Serialize, a.Deserialize}
	if m := a.Moving; m != nil {
		list = append(list, m.Func, m.Inverse, m.Final)
	}
	return list
}
