package logical

import "datapunk/catalog/desc"

type (
	// CreateFunction creates a function or procedure, or replaces one with the same name and
	// arguments.
	CreateFunction struct {
		Function desc.Function
		Replace  bool
		Shell    *CreateType // a shell type to create first, as the return type
	}

	// AlterFunction changes options of a function; Word is FUNCTION, PROCEDURE or ROUTINE.
	AlterFunction struct {
		Word   string
		Object desc.ID
		Called string // the name as written in the statement
		Change func(*desc.Function) error
	}
)

// Tag implements Utility.
func (c *CreateFunction) Tag() string {
	switch c.Function.Kind {
	case 'p':
		return "CREATE PROCEDURE"
	case 'a':
		return "CREATE AGGREGATE"
	}
	return "CREATE FUNCTION"
}

// Tag implements Utility.
func (a *AlterFunction) Tag() string { return "ALTER " + a.Word }
