// Package growth tests that the cost of a statement does not grow with the objects that it does not touch.
//
// TestGrowth crosses dimensions, such as the number of tables or roles, with everyday operations. It compares the allocations of each
// operation at n and at 10 n objects. The variable GROWTH_N sets n; go test -v prints the ratios.
package growth
