package points

// Turns is the former name of Buggify.
//
// Deprecated: Use Buggify.
//
//go:fix inline
type Turns = Buggify
