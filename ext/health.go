package ext

import "datapunk/types"

// Problem is a line of datapunk.health about one object.
type Problem struct {
	// Kind and Name identify the object, as in datapunk.objects.
	Kind, Name string
	// Owner is the role that may see the problem, besides superusers.
	Owner types.OID
	// Detail says what is wrong, and Hint what to do.
	Detail, Hint string
}
