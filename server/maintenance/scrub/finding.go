package scrub

import (
	"cmp"
	"fmt"
	"time"

	"datapunk/catalog"
	"datapunk/catalog/desc"
	"datapunk/ext"
	"datapunk/internal/pgerr"
	"datapunk/types"
	"datapunk/types/format"
)

// object identifies a relation on the node.
type object struct {
	Database types.OID `json:"database"`
	Relation types.OID `json:"relation"`
}

func (o object) compare(other object) int {
	return cmp.Or(cmp.Compare(o.Database, other.Database), cmp.Compare(o.Relation, other.Relation))
}

// The kinds of findings.
const (
	differed  = "differed"  // a copy differed from the rows
	unchecked = "unchecked" // it cannot be compared
	undecided = "undecided" // an index on a user's function differs or fails in the scrubber's session, which need not be a fault
	zeros     = "zeros"     // release 0.5 may have stored zeros in the relation, or what follows from them
	rewritten = "rewritten" // an earlier release had stored rows by other case rules or hash functions
	misplaced = "misplaced" // such rows are still in the wrong partition
	outdated  = "outdated"  // generated columns or an index still follow such rules
	orphans   = "orphans"   // an earlier release has admitted rows that violate a foreign key
)

// Finding is a row of datapunk.health. It quotes no data.
type Finding struct {
	object
	Kind string `json:"kind"`
	// Storage, if not 0, limits the finding to the time for which the relation has it.
	Storage uint32    `json:"storage,omitempty"`
	At      time.Time `json:"at"`
	// Failing says that the copy could not be repaired.
	Failing bool   `json:"failing,omitempty"`
	Detail  string `json:"detail"`
	Remedy  string `json:"remedy"`
}

// Check returns the name of its row.
func (f Finding) Check() string {
	if f.Kind == differed || f.Kind == unchecked || f.Kind == undecided {
		return "scrubber"
	}
	return "upgrade"
}

// State returns the state of its row.
func (f Finding) State() string {
	switch {
	case f.Failing:
		return "failing"
	case f.Kind == undecided:
		return "ok"
	}
	return "warning"
}

func (f Finding) logLine(cause string) *pgerr.Error {
	if f.Kind == undecided {
		return &pgerr.Error{Severity: "LOG", Code: pgerr.Warning, Message: f.Detail, Detail: cause, Hint: f.Remedy}
	}
	code := pgerr.DataCorrupted
	if f.Kind != differed {
		code = pgerr.Warning
	}
	return &pgerr.Error{Severity: "WARNING", Code: code, Message: f.Detail, Detail: cause, Hint: f.Remedy}
}

// subject is a relation as a catalog has it.
type subject struct {
	database *desc.Database
	catalog  catalog.Snapshot
	relation *desc.Relation
}

func (s subject) object() object { return object{s.database.OID, s.relation.OID} }

func (s subject) String() string {
	kind := "table"
	if s.relation.Index != nil {
		kind = "index"
	} else if s.relation.Kind == desc.MatView {
		kind = "materialized view"
	}
	return fmt.Sprintf("%s %s in database %s", kind, ext.QualifiedName(s.catalog, s.relation), format.QuoteIdent(s.database.Name))
}

const thenAcknowledge = " Then CALL datapunk.acknowledge_findings()."

// repaired is the finding for a copy that differed, and whose rebuild follows or has succeeded.
func (s subject) repaired(format string, args ...any) Finding {
	return Finding{object: s.object(), Kind: differed, Detail: fmt.Sprintf(format, args...),
		Remedy: "Earlier queries may have had wrong results: check what was computed from them." + thenAcknowledge}
}

// lasting is a finding that ends when the relation is rebuilt.
func (s subject) lasting(kind, remedy, format string, args ...any) Finding {
	return Finding{object: s.object(), Kind: kind, Storage: s.relation.Storage, Failing: kind == differed, Detail: fmt.Sprintf(format, args...), Remedy: remedy}
}
