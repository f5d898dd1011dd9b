// Package clusterversion numbers what the binaries of a cluster can do (decision 062).
package clusterversion

// Version includes all earlier ones. server/cluster/upgrade/features.txt gives each feature of the catalog its first version.
type Version int

const (
	// Previous is the version of the last release, 0.5. A node runs only beside members of this version or a later one, so
	// code may assume their features.
	Previous Version = 14
	// VerifiesCopies nodes compare column segments and indexes with the rows, and do not use those that differ.
	VerifiesCopies Version = 15
	// Current is the version of this binary.
	Current = VerifiesCopies
)

// Status is what one node knows of its cluster.
type Status struct {
	// Active is the version whose features may be used: that of the oldest member, but at least Required and Previous.
	Active Version
	// Required is the version that the catalog needs. It never decreases, and no older node can join or return.
	Required Version
	// Oldest is the member with the lowest version below Current, or 0.
	Oldest uint64
}
